// Calls the API at URL with JavaScript's own JSON and Date. RUN has a large charge in doubt.
import assert from 'node:assert/strict';

async function call(path, body, { user = 'adam/admin//', integers = 'string', status = 200 } = {}) {
  const headers = { authorization: `Bearer ${user}`, 'content-type': 'application/json' };
  if (integers) headers['large-integers'] = integers;
  const text = JSON.stringify(body, (_, value) => (typeof value === 'bigint' ? String(value) : value));
  const response = await fetch(process.env.URL + path, { method: body ? 'POST' : 'GET', headers, body: text });
  const json = await response.json();
  assert.equal(response.status, status, `${path} ${text}: ${JSON.stringify(json)}`);
  return json;
}

const source = 'a "quote" \\ 9007199254740993';
const basket = (id) => ({
  methods: [{ type: 'transfer', id }, { type: 'card', token: String(id) }],
  buyer: { customer: id, age: 30 },
  metadata: { source, rate: -1.5e300 },
});
const checkout = (id, options) => call('/sagas/checkout/runs', { input: { basket: basket(id) } }, options);
const result = async ({ run }, options) => (await call(`/runs/${run}/outcome?wait=30`, undefined, options)).result.value;

for (const id of [0n, 2n ** 53n - 1n, 2n ** 53n, 2n ** 53n + 1n, 2n ** 64n - 1n]) {
  const { methods, buyer, metadata } = await result(await checkout(id));
  assert.deepEqual([BigInt(methods[0].id), BigInt(buyer.customer), methods[1].token], [id, id, String(id)]);
  assert.equal(typeof buyer.customer, id < 2n ** 53n ? 'number' : 'string');
  assert.deepEqual(metadata, basket(id).metadata);
}
for (const id of [2n ** 64n, -1n, '', '007', '1e3', ' 1']) await checkout(id, { status: 422 });
assert.match((await checkout(2 ** 60, { status: 422 })).detail, /may have rounded/);
await checkout(Number.MAX_SAFE_INTEGER);
await checkout(1, { integers: 'yes', status: 400 });

const plain = { integers: null };
assert.equal(typeof (await result(await checkout(2n ** 53n + 1n, plain), plain)).buyer.customer, 'number');
await checkout(5n, { ...plain, status: 422 });

const output = async (options) =>
  (await call('/openapi.json', undefined, options)).components.schemas.TabOutput.properties.value;
assert.deepEqual(await output(plain), { type: 'integer', format: 'uint64', minimum: 0, maximum: 2 ** 64 });
assert.deepEqual((await output()).type, ['integer', 'string']);

const review = `/runs/${process.env.RUN}/reviews/1`;
assert.equal((await call(review)).amount.units, '18446744073709551615');
const rounded = await call(`${review}/decisions/mark_applied`, { output: 2 ** 53, reason: 'r' }, { status: 409 });
assert.match(rounded.detail, /may have rounded/);
for (const action of ['withdrawal', 'approval']) {
  await call(`${review}/decisions/mark_applied`, { output: 2n ** 53n + 1n, reason: 'r' });
  const { proposal } = await call(review);
  const [at, user] = [new Date(proposal.at), 'carl/approver//'];
  assert.equal(proposal.output.value, '9007199254740993');
  await call(`${review}/${action}`, { proposed_at: new Date(at - 1) }, { user, status: 409 });
  await call(`${review}/${action}`, { proposed_at: at }, { user });
}
