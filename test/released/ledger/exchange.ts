/* Runs program.ts with its node and its bank, and compares its ledgers with the chain. */
import assert from "node:assert/strict"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { Effect } from "effect"
import { freePort } from "../../support/free-port.ts"
import { graphqlData } from "../../support/graphql.ts"
import { nameIn, type PostgresClient } from "../../support/postgres.ts"
import { launchNode, temporaryFolder } from "../../support/process.ts"
import { respond, startReceiver } from "../../support/receiver.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { RECIPIENT, startNode, TOKEN } from "../chain.ts"
import { copyInto } from "../checkout.ts"
import type { Settings } from "./program.ts"

const PROGRAM = join(import.meta.dirname, "program.ts")
const CONFIRMATIONS = 2
export const LEDGERS = ["em", "client", "receive"] as const

/** The path of a copy of the program that runs on a checkout's code. */
export const programIn = (checkout: string) => copyInto(checkout, PROGRAM)

/** What a ledger must hold for a chain: the token and the coin of each confirmed block after the first, once. */
const dueOn = (chain: ReadonlyArray<number>) =>
  Object.fromEntries(
    chain
      .slice(1, -CONFIRMATIONS)
      .flatMap((label) => ["token", "coin"].map((asset) => [`${asset} ${Math.trunc(label)}`, 1])),
  )

const PROGRESS = `{
  network(id: "eth") { checkpoint { cursor { primary } } }
  sink(id: "receiver") { backlog }
  ${["WAITING", "RUNNING", "FAILED", "PARKED"]
    .map((state) => `${state}: actionDeliveries(state: ${state}) { edges { node { action state reason } } }`)
    .join("\n")}
}`

interface Options {
  readonly server: PostgresClient
  readonly urls: Omit<Settings["urls"], "bank">
  readonly chain: ReadonlyArray<number>
  readonly date: string
}

export const startExchange = Effect.fnUntraced(function* ({ server, urls, chain, date }: Options) {
  const node = yield* startNode(chain)
  const bank = yield* startReceiver()
  const setBank = (state: "answering" | "hanging") =>
    bank.always(state === "hanging" ? { kind: "hang" } : respond(200, { body: "{}" }))
  setBank("answering")
  const clockOffsetMs = Date.parse(date) - Date.now()

  const sql = (text: string) => wait(() => server.execute(nameIn(urls.store), text))
  /** How often a ledger holds each item, with or without a payment's id. A revert of what it lacked is an item of its own. */
  const itemsIn = (ledger: string) =>
    Effect.map(
      sql(`select case when held > 0 then split_part(item, '#', 1) else 'lacked ' || item end as name, sum(held)::int
        from (select item, sum(change) as held from entry where ledger = '${ledger}' group by item) items
        where held <> 0 group by name`),
      (rows) => Object.fromEntries(rows.map(({ name, sum }) => [name, sum])),
    )
  /** The idempotency keys of the bank's requests to pay an amount. */
  const keysOf = (value: number) =>
    bank.requests
      .filter(({ body }) => Number(JSON.parse(String(body)).value) === value)
      .map(({ headers }) => headers["idempotency-key"]!)

  /** Starts a process, by default on today's code. */
  const start = Effect.fnUntraced(function* (choices: Partial<Settings> = {}, program: string = PROGRAM) {
    const settings: Settings = {
      urls: { ...urls, bank: bank.origin },
      port: yield* wait(freePort),
      clusterAddress: `127.0.0.1:${yield* wait(freePort)}`,
      token: TOKEN,
      customer: RECIPIENT,
      confirmations: CONFIRMATIONS,
      clockOffsetMs,
      isClosed: false,
      payments: "off",
      isKeyedByPayment: true,
      ...choices,
    }
    const origin = `http://127.0.0.1:${settings.port}`
    const { output, waitUntil, stop } = yield* launchNode(["--conditions=blockwatcher-source", program], {
      cwd: yield* temporaryFolder,
      env: {
        SETTINGS: JSON.stringify(settings),
        NODE_URL: node.url,
        RECEIVER_URL: `${origin}/webhook`,
        SIGNING_SECRET: `whsec_${Buffer.alloc(32, 1).toString("base64")}`,
      },
    })
    // Vitest shows this only if the test fails.
    yield* Effect.addFinalizer(() => Effect.sync(() => console.info(output.stdout + output.stderr)))
    const url = () => /^serving (\S+)\n/m.exec(output.stdout)?.[1]
    yield* waitUntil("the program is up", () => url() !== undefined)

    // On a busy machine, a server can close an idle connection just as a request reuses it.
    const headers = { connection: "close" }
    const ask = (query: string) => wait(() => graphqlData(url()!, query, {}, headers))
    const post = (path: "open" | "close" | `withdraw/${number}`) =>
      wait(async () => {
        const response = await fetch(`${origin}/${path}`, { method: "POST", headers })
        assert.ok(response.ok, await response.text())
      })
    const progress = Effect.map(ask(PROGRESS), ({ network, sink, ...byState }) => ({
      block: Number(network.checkpoint?.cursor.primary),
      backlog: sink.backlog as number,
      unfinished: Object.values<any>(byState).flatMap(({ edges }) => edges),
    }))

    /** Gives the node a chain, and waits until the network has read it. */
    const read = Effect.fnUntraced(function* (labels: ReadonlyArray<number>) {
      node.setChain(labels)
      yield* waitFor(`the network has read ${labels}`, progress, ({ block }) => block === labels.length - 1)
    })

    /** Gives the node a chain, and waits until all is delivered and each ledger equals that chain. */
    const settle = Effect.fnUntraced(function* (labels: ReadonlyArray<number>) {
      yield* read(labels)
      const settled = { block: labels.length - 1, backlog: 0, unfinished: [] }
      const state = Effect.all([progress, ...LEDGERS.map(itemsIn)])
      yield* waitFor(`the ledgers equal ${labels}`, state, (now) =>
        isDeepStrictEqual(now, [settled, ...LEDGERS.map(() => dueOn(labels))]),
      )
    })

    /** Withdraws an amount, and stops the process while the bank has not answered. Returns the call's key. */
    const stopDuringPayout = Effect.fnUntraced(function* (value: number) {
      setBank("hanging")
      yield* post(`withdraw/${value}`)
      yield* waitUntil("the bank is called", () => keysOf(value).length > 0)
      assert.equal(yield* stop, 0)
      setBank("answering")
      return keysOf(value)[0]!
    })

    const rewind = (block: number) => ask(`mutation { rewindNetwork(id: "eth", to: { primary: "${block}" }) { id } }`)
    return { address: settings.clusterAddress, ask, post, progress, read, settle, rewind, stop, stopDuringPayout }
  })

  return { sql, itemsIn, keysOf, start }
})
