/* The example as a process of its own on a simulated chain, and its page in a browser. */
import { cpSync, readFileSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { isDeepStrictEqual } from "node:util"
import { Effect } from "effect"
import { encodeAbiParameters, getAddress, pad, toEventSelector, toHex } from "viem"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { addressOf, transfer721 } from "../../../server/devnet/simulated/transfer.ts"
import type { LogSpec } from "../../../server/devnet/simulated/view.ts"
import { launchBrowser } from "../../support/browser.ts"
import { freePort } from "../../support/free-port.ts"
import { listen } from "../../support/listen.ts"
import { launchNode, temporaryFolder, writeFiles } from "../../support/process.ts"
import { examplePath } from "../../support/user-files.ts"
import { wait, waitFor } from "../../support/wait.ts"

const ROOT = join(import.meta.dirname, "../../..")
const EXAMPLE = examplePath("nft-market")

const [COLLECTION, MARKET] = [101, 102]

/** A token goes to a new owner, or is burnt if that is 0. With `sale`, the market has sold it. */
export interface Move {
  readonly token: number
  readonly to: number
  readonly sale?: { readonly price: number; readonly note: string }
}

const logsOf = ({ token, to, sale }: Move): ReadonlyArray<LogSpec> => {
  const transfer = transfer721(COLLECTION, 0, to, token)
  if (sale === undefined) return [transfer]
  const topics = [toEventSelector("Sold(uint256,address,uint256,string)"), pad(toHex(token)), pad(toHex(to))]
  const data = encodeAbiParameters([{ type: "uint256" }, { type: "string" }], [BigInt(sale.price), sale.note])
  return [transfer, { address: addressOf(MARKET), topics, data }]
}

const ownerOf = (to: number) => getAddress(addressOf(to))

export const startMarket = Effect.gen(function* () {
  const chain = new SimulatedChain({ chainId: 31337 })
  /** The moves of each canonical block after block 0. */
  const blocks: Array<ReadonlyArray<Move>> = []
  const [cwd, node, port] = yield* Effect.all([temporaryFolder, simulatedNode(chain), wait(freePort)])
  const env = {
    RPC_URL: node.url,
    COLLECTION: addressOf(COLLECTION),
    MARKET: addressOf(MARKET),
    BLOCKWATCHER_PORT: `${port}`,
  }

  // A project of its own, so that a test can edit the example as a release would.
  cpSync(EXAMPLE, cwd, { recursive: true })
  yield* writeFiles(cwd, { "package.json": { type: "module" }, "node_modules/.keep": "" })
  symlinkSync(ROOT, join(cwd, "node_modules/blockwatcher"))
  for (const name of ["effect", "@effect"])
    symlinkSync(join(ROOT, "node_modules", name), join(cwd, "node_modules", name))

  const sql = (statement: string) => {
    using database = new DatabaseSync(join(cwd, "data/owners.db"), { timeout: 5000 })
    return database
      .prepare(statement)
      .all()
      .map((row) => ({ ...row }))
  }

  const ownersOnChain = () =>
    [...new Map(blocks.flat().map((move) => [move.token, move])).values()]
      .filter(({ to }) => to !== 0)
      .toSorted((a, b) => a.token - b.token)
      .map(({ token, to, sale }) => ({ token: `${token}`, owner: ownerOf(to), price: sale ? `${sale.price}` : null }))

  const salesOnChain = () =>
    blocks
      .flat()
      .flatMap(({ token, to, sale }) =>
        sale ? `#${token} sold to ${ownerOf(to)} for ${sale.price} wei: ${sale.note}` : [],
      )
      .toReversed()
      .slice(0, 50)

  /** Opens the page from another origin than the API's. */
  const openPage = Effect.gen(function* () {
    const html = readFileSync(join(EXAMPLE, "sales.html"), "utf8")
    const url = yield* listen((_, response) => response.setHeader("content-type", "text/html").end(html))
    const { context } = yield* launchBrowser
    const page = yield* wait(() => context.newPage())
    yield* wait(() => page.goto(`${url}?port=${port}`))
    const lines = wait(() => page.getByRole("listitem").allTextContents())
    const status = wait(() => page.getByRole("status").innerText())
    return {
      page,
      untilEqualsChain: waitFor("the page shows the chain's sales", lines, (shown) =>
        isDeepStrictEqual(shown, salesOnChain()),
      ),
      untilStatus: (text: string) => waitFor(`the page says ${text}`, status, (shown) => shown.includes(text)),
    }
  })

  return {
    cwd,
    openPage,
    sql,
    ownersOnChain,
    launch: (file = "main.ts") => launchNode(["--conditions=blockwatcher-source", file], { cwd, env }),
    height: () => blocks.length,
    mine: (...moves: ReadonlyArray<Move>) => {
      blocks.push(moves)
      chain.mine(1, moves.flatMap(logsOf))
    },
    /** Drops the newest blocks, and mines one more than it has dropped. */
    reorganise: (depth: number, movesOf: () => ReadonlyArray<Move> = () => []) => {
      blocks.splice(-depth, depth, ...Array.from({ length: depth + 1 }, movesOf))
      chain.reorg(depth, { length: depth + 1, logs: (number) => blocks[number - 1]!.flatMap(logsOf) })
    },
  }
})
