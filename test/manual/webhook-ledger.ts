/* The server and the ledger of the guide to webhooks, on a local chain. The guide to backups continues with them. */
import { appendFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { Effect } from "effect"
import type { Address } from "viem"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import { printed } from "../support/code-blocks.ts"
import { freePort } from "../support/free-port.ts"
import { waitForCheckpoint } from "../support/network.ts"
import type { Process } from "../support/process.ts"
import { StandardContracts } from "../support/standard-contracts.ts"
import { wait, waitFor } from "../support/wait.ts"
import { firstMissingLine, makeProject } from "./guide.ts"

export const WEBHOOKS = "docs/guides/webhooks.md"

export const ALICE = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
export const BOB = "0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC"

const USDC = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"
const CONFIRMATIONS = 12

/** Waits until a program has printed the output that a page shows. */
export const untilShown = ({ output }: Process, shown: string) =>
  waitFor(
    `a program prints ${shown}`,
    Effect.sync(() => output.stdout + output.stderr),
    (text) => firstMissingLine(text, shown) === undefined,
  )

/** Saves the files of the guide to webhooks and of these later pages, and starts a chain that has USDC. */
export const makeLedgerProject = Effect.fnUntraced(function* (...laterPages: ReadonlyArray<string>) {
  const chain = yield* anvil(["--chain-id", "1"])
  const contracts = new StandardContracts(chain)
  yield* wait(async () => {
    const bytecode = await chain.client.getCode({ address: await contracts.token() })
    await chain.client.setCode({ address: USDC, bytecode: bytecode! })
    await contracts.send(USDC, "mint(address,uint256)", ACCOUNT, 10n ** 12n)
  })

  const [apiPort, ledgerPort] = [yield* wait(freePort), yield* wait(freePort)]
  const url = `http://127.0.0.1:${apiPort}/graphql`
  const project = yield* makeProject([WEBHOOKS, ...laterPages], {
    env: { BLOCKWATCHER_PORT: `${apiPort}` },
    adapt: (code) =>
      code
        .replace(/\b9000\b/, `${ledgerPort}`)
        .replace(":4000", `:${apiPort}`)
        .replace("confirmations: 12", "$&, abi_services: false, poll_interval_ms: 100"),
  })
  yield* project.run(printed(WEBHOOKS, "sh", "whsec_"))
  appendFileSync(join(project.cwd, ".env"), `RPC_URL=${chain.url}\n`)

  const mineTo = (block: number) =>
    wait(async () => {
      const missing = block - Number(await chain.client.getBlockNumber())
      if (missing > 0) await chain.mine(missing)
    })
  yield* mineTo(CONFIRMATIONS + 10)

  return {
    ...project,
    url,
    mineTo,
    startLedger: Effect.tap(project.start(printed(WEBHOOKS, "sh", "receiver.ts")), (ledger) =>
      untilShown(ledger, "listening"),
    ),
    startServer: Effect.fnUntraced(function* (env: Readonly<Record<string, string>> = {}) {
      const server = yield* project.start(printed(WEBHOOKS, "sh", "blockwatcher serve"), env)
      yield* server.waitUntil("the server is up", () => server.output.stdout.includes("open http"))
      yield* waitForCheckpoint(url, "eth", 0)
      return server
    }),
    /** Pays USDC in a block, and waits until the server has read it. */
    deposit: Effect.fnUntraced(function* (to: Address, usdc: bigint, block: number) {
      yield* mineTo(block - 1)
      yield* wait(() => contracts.send(USDC, "transfer(address,uint256)", to, usdc * 1_000_000n))
      yield* mineTo(block + CONFIRMATIONS)
      yield* waitForCheckpoint(url, "eth", block)
    }),
    /** Replaces the block of the last deposit and those after it, and adds one more. */
    reorg: wait(() => chain.reorg(CONFIRMATIONS + 1).then(() => chain.mine(1))),
    /** The ledger's deposits in USDC, oldest first. */
    amounts: Effect.sync(() => {
      using db = new DatabaseSync(join(project.cwd, "ledger.db"), { readOnly: true, timeout: 60_000 })
      const rows = db.prepare("select amount from deposits order by block").all()
      return rows.map(({ amount }) => Number(amount) / 1e6)
    }),
    ledgerUrl: `http://127.0.0.1:${ledgerPort}`,
  }
})
