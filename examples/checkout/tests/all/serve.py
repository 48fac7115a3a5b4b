"""Serves localstripe on an ephemeral loopback port, prints that port, and exits when stdin closes.

localstripe lacks some of Stripe's documented behaviour, which this file adds:

- idempotency keys (https://docs.stripe.com/api/idempotent_requests);
- the fields of a payment that the SDK requires, and the list of one customer's payments;
- `error_on_requires_action`, and the error `charge_already_refunded`.

Tests can also make one write of a customer fail, with `POST /_config/faults/{customer}/{objects}/{fault}`.
"""

import asyncio
import sys

from aiohttp import web
from localstripe import resources, server
from localstripe.errors import UserError
from localstripe.resources import PaymentIntent, Refund

responses = {}  # by idempotency key: the parameters, and the response once it exists
faults = {}  # by customer and objects
held = []  # an event for each request that waits for the test


def error(status, kind, message):
    return web.json_response({"error": {"type": kind, "message": message}}, status=status)


def complete_payments():
    create, export, list_all = PaymentIntent._api_create, PaymentIntent._export, PaymentIntent._api_list_all

    def create_payment(error_on_requires_action=None, automatic_payment_methods=None, **data):
        payment = create(**data)
        if payment.status == "requires_action" and error_on_requires_action == "true":
            payment.next_action = payment.payment_method = None
            raise UserError(402, "This payment required an authentication action.", {"code": "authentication_required"})
        return payment

    def export_payment(payment, expand=None):
        fields = export(payment, expand)
        received = payment.amount if payment.status == "succeeded" else 0
        fields.update(amount_capturable=0, amount_received=received, confirmation_method="automatic")
        fields.update(payment_method_types=["card"], latest_charge=payment.latest_charge and payment.latest_charge.id)
        if fields["last_payment_error"]:
            fields["last_payment_error"]["type"] = "card_error"
        return fields

    def list_payments(url, customer=None, **query):
        payments = list_all(url, **query)
        payments._list = [payment for payment in payments._list if customer in (None, payment.customer)]
        return payments

    PaymentIntent._api_create = staticmethod(create_payment)
    PaymentIntent._export = export_payment
    PaymentIntent._api_list_all = staticmethod(list_payments)


def refund_once(payment_intent):
    charge = PaymentIntent._api_retrieve(payment_intent).latest_charge
    if charge.refunded:
        raise UserError(400, "The charge has already been refunded.", {"code": "charge_already_refunded"})
    return Refund(payment_intent=payment_intent)


async def hold():
    held.append(asyncio.Event())
    await held[-1].wait()


@web.middleware
async def write_once(request, handler):
    if request.method != "POST" or request.path not in ("/v1/payment_intents", "/v1/refunds"):
        return await handler(request)
    data, key = await server.get_post_data(request), request.headers.get("Idempotency-Key", object())
    customer = data.get("customer") or PaymentIntent._api_retrieve(data["payment_intent"]).customer
    fault = faults.pop((customer, request.path.removeprefix("/v1/")), None)
    if fault == "hold-request":
        await hold()
    if fault and fault.startswith("answer-"):
        _, status, kind = fault.split("-")
        return error(int(status), kind, "The test has chosen this answer.")
    if key not in responses:
        responses[key] = (data, None)
        if fault == "hold-execution":
            await hold()
        response = await handler(request)
        if fault == "store-500":
            response = error(500, "api_error", "The request was executed, but then failed.")
        responses[key] = (data, response)
    first_data, response = responses[key]
    if first_data != data:
        return error(400, "idempotency_error", "The key was used with other parameters.")
    if response is None:
        return error(409, "idempotency_error", "Another request with this key is in progress.")
    if fault == "hold-response":
        await hold()
    return web.Response(status=response.status, body=response.body, content_type="application/json")


async def add_fault(request):
    faults[request.match_info["customer"], request.match_info["objects"]] = request.match_info["fault"]
    return web.json_response(None)


async def count_held(_):
    return web.json_response(len(held))


async def release_held(_):
    while held:
        held.pop().set()
    return web.json_response(None)


async def reset(_):
    resources.store.clear()
    responses.clear()
    return web.json_response(None)


async def main():
    if not hasattr(resources.Store, "dump_to_disk"):
        sys.exit("cannot keep the state of this version of localstripe in memory")
    resources.Store.dump_to_disk = lambda _: None
    complete_payments()
    Refund._api_create = staticmethod(refund_once)
    server.app.middlewares.insert(0, write_once)
    server.app.router.add_post("/_config/faults/{customer}/{objects}/{fault}", add_fault)
    server.app.router.add_get("/_config/held", count_held)
    server.app.router.add_post("/_config/release", release_held)
    server.app.router.add_post("/_config/reset", reset)
    runner = web.AppRunner(server.app)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    print(runner.addresses[0][1], flush=True)
    await asyncio.to_thread(sys.stdin.read)


asyncio.run(main())
