/* The server and the ledger of the guide to webhooks, on a local chain. The guide to backups continues with them. */
import { appendFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { Effect } from "effect"
import type { Address } from "viem"
import { ACCOUNT, anvil } from "../../support/anvil.ts"
import { freePort } from "../../support/free-port.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { StandardContracts } from "../../support/standard-contracts.ts"
import { wait } from "../../support/wait.ts"
import { FAST_POLLING, makeProject, NO_SOURCIFY, type Variables } from "../guide.ts"
import { USDC } from "./addresses.ts"
import { pageBlocks } from "./page-blocks.ts"
import { untilShown } from "./program-output.ts"
import { startServer } from "./server.ts"
import { placeToken } from "./token.ts"

export const WEBHOOKS = "docs/guides/webhooks.md"

const { command } = pageBlocks(WEBHOOKS)

const CONFIRMATIONS = 12

/** Saves the files of the guide to webhooks and of these later pages, and starts a chain that has USDC. */
export const makeLedgerProject = Effect.fnUntraced(function* (...laterPages: ReadonlyArray<string>) {
  const chain = yield* anvil(["--chain-id", "1"])
  const contracts = new StandardContracts(chain)
  yield* placeToken(chain, USDC)
  yield* wait(() => contracts.send(USDC, "mint(address,uint256)", ACCOUNT, 10n ** 12n))

  const [apiPort, ledgerPort] = [yield* wait(freePort), yield* wait(freePort)]
  const url = `http://127.0.0.1:${apiPort}/graphql`
  const project = yield* makeProject([WEBHOOKS, ...laterPages], {
    port: apiPort,
    adapt: [[/\b9000\b/g, `${ledgerPort}`], [":4000", `:${apiPort}`], NO_SOURCIFY, FAST_POLLING],
  })
  yield* project.run(command("whsec_"))
  appendFileSync(join(project.cwd, ".env"), `RPC_URL=${chain.url}\n`)

  const mineTo = (block: number) =>
    wait(async () => {
      const missing = block - Number(await chain.client.getBlockNumber())
      if (missing > 0) await chain.mine(missing)
    })
  yield* mineTo(CONFIRMATIONS + 10)

  /** Pays USDC in a block, and confirms it. */
  const pay = Effect.fnUntraced(function* (to: Address, usdc: bigint, block: number) {
    yield* mineTo(block - 1)
    yield* wait(() => contracts.send(USDC, "transfer(address,uint256)", to, usdc * 1_000_000n))
    yield* mineTo(block + CONFIRMATIONS)
  })

  return {
    ...project,
    pay,
    url,
    mineTo,
    startLedger: Effect.tap(project.start(command("receiver.ts")), (ledger) => untilShown(ledger, "listening")),
    serve: (env: Variables = {}) =>
      Effect.tap(startServer(project, command("blockwatcher serve"), env), () => waitForCheckpoint(url, "eth", 0)),
    /** Pays USDC in a block, and waits until the server has read it. */
    deposit: (to: Address, usdc: bigint, block: number) =>
      Effect.andThen(pay(to, usdc, block), Effect.asVoid(waitForCheckpoint(url, "eth", block))),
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
