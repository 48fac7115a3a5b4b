"""Serves localstripe on an ephemeral loopback port, prints that port, and exits when stdin closes.

The `localstripe` command listens on all addresses, and shares one state file with every other instance.
"""

import asyncio
import sys

from aiohttp import web
from localstripe import resources, server


async def main():
    if not hasattr(resources.Store, "dump_to_disk"):
        sys.exit("cannot keep the state of this version of localstripe in memory")
    resources.Store.dump_to_disk = lambda _: None
    runner = web.AppRunner(server.app)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    print(runner.addresses[0][1], flush=True)
    await asyncio.to_thread(sys.stdin.read)


asyncio.run(main())
