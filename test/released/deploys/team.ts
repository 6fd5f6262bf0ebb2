/* Runs processes of program.ts with their node and their bank, and reads what their actions have done. */
import assert from "node:assert/strict"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { Duration, Effect } from "effect"
import { freePort } from "../../support/free-port.ts"
import { graphqlData } from "../../support/graphql.ts"
import { nameIn, type PostgresClient } from "../../support/postgres.ts"
import { launchNode, temporaryFolder } from "../../support/process.ts"
import { respond, startReceiver } from "../../support/receiver.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { startNode, TOKEN } from "../chain.ts"
import type { EventName, Lineup, Settings } from "./program.ts"

export const PROGRAM = join(import.meta.dirname, "program.ts")
const CONFIRMATIONS = 1

export type Ledger = "paid" | "mailed" | "greeted" | "credited" | "tallied"

interface Options {
  readonly server: PostgresClient
  readonly urls: Omit<Settings["urls"], "bank">
  readonly chain: ReadonlyArray<number>
  readonly date: string
}

const UNFINISHED = `{ ${["WAITING", "RUNNING", "FAILED", "PARKED"]
  .map((state) => `${state}: actionDeliveries(state: ${state}) { edges { node { action state code } } }`)
  .join("\n")} }`

export const startTeam = Effect.fnUntraced(function* ({ server, urls, chain, date }: Options) {
  const node = yield* startNode(chain)
  const bank = yield* startReceiver()
  /** A bank that loses its answers still gets each request. */
  const setBank = (state: "answering" | "losing answers") =>
    bank.always(state === "answering" ? respond(200, { body: "{}" }) : { kind: "reset" })
  setBank("answering")
  let clockOffsetMs = Date.parse(date) - Date.now()

  const sql = (text: string) => wait(() => server.execute(nameIn(urls.store), text))
  /** Every entry of a ledger, sorted by its item. A revert of 5 is -5. */
  const entriesIn = (ledger: Ledger) =>
    Effect.map(sql(`select item * change as entry from entry where ledger = '${ledger}' order by item, id`), (rows) =>
      rows.map(({ entry }) => Number(entry)),
    )
  /** Waits until a ledger has exactly these entries. */
  const untilEntries = (ledger: Ledger, entries: ReadonlyArray<number>) =>
    waitFor(`the ledger ${ledger} has ${entries}`, entriesIn(ledger), (now) => isDeepStrictEqual(now, entries))
  /** The idempotency keys of the bank's requests to pay an amount. */
  const keysOf = (value: number) =>
    bank.requests
      .filter(({ body }) => JSON.parse(String(body)).value === value)
      .map(({ headers }) => headers["idempotency-key"]!)

  /** Starts a process, by default on today's code. */
  const start = Effect.fnUntraced(function* (lineup: Lineup, program: string = PROGRAM) {
    const settings: Settings = {
      ...lineup,
      urls: { ...urls, bank: bank.origin },
      port: yield* wait(freePort),
      token: TOKEN,
      confirmations: CONFIRMATIONS,
      clockOffsetMs,
    }
    const launched = yield* launchNode(["--conditions=blockwatcher-source", program], {
      cwd: yield* temporaryFolder,
      env: { SETTINGS: JSON.stringify(settings), NODE_URL: node.url },
    })
    const { output, kill } = launched
    // Vitest shows this only if the test fails.
    yield* Effect.addFinalizer(() => Effect.sync(() => console.info(lineup, output.stdout + output.stderr)))
    const url = () => /^serving (\S+)\n/m.exec(output.stdout)?.[1]
    yield* launched.waitUntil("the program is up", () => url() !== undefined)

    // On a busy machine, a server can close an idle connection just as a request reuses it.
    const headers = { connection: "close" }
    const ask = (query: string) => wait(() => graphqlData(url()!, query, {}, headers))
    const post = (path: string) =>
      wait(async () => {
        const response = await fetch(`http://127.0.0.1:${settings.port}/${path}`, { method: "POST", headers })
        assert.ok(response.ok, await response.text())
      })
    /** Emits an event whose key is its value. */
    const emit = (name: EventName, value: number) => post(`${name}/${value}`)
    /** Moves the clock of this process and of those that start later, so no other may run. */
    const skip = (time: Duration.Input) =>
      Effect.map(post(`skip/${Duration.toMillis(time)}`), () => void (clockOffsetMs += Duration.toMillis(time)))
    /** The deliveries that have neither succeeded nor been cancelled, as in `pay WAITING` or `mail FAILED unknown_action`. */
    const unfinished = Effect.map(ask(UNFINISHED), (byState) =>
      Object.values<any>(byState)
        .flatMap(({ edges }) => edges.map(({ node }: any): string => Object.values(node).join(" ").trim()))
        .toSorted(),
    )
    /** The faults of actions, as in `action_missing mail WARNING`. */
    const faults = Effect.map(ask("{ faults { kind code resource severity } }"), ({ faults }) =>
      (faults as ReadonlyArray<Record<string, string>>)
        .filter(({ kind }) => kind === "ACTION")
        .map(({ code, resource, severity }) => `${code} ${resource} ${severity}`),
    )
    const untilFinished = waitFor("every delivery has finished", unfinished, (all) => all.length === 0)
    /** Waits until every delivery has finished, and checks that no action has a fault. */
    const assertQuiet = Effect.map(Effect.andThen(untilFinished, faults), (all) => assert.deepEqual(all, []))
    /** Like `assertQuiet`, but lets a fault end, such as `action_missing` for a service that has started later. */
    const untilQuiet = Effect.andThen(
      untilFinished,
      waitFor("no action has a fault", faults, (all) => all.length === 0),
    )
    const retry = (action: string, state: "FAILED" | "PARKED") =>
      ask(`mutation { retryActionDeliveries(action: "${action}", state: ${state}) { changed } }`)

    /** Gives the node a chain, and waits until the network has read it. Its last block must have a new number. */
    const read = Effect.fnUntraced(function* (labels: ReadonlyArray<number>) {
      node.setChain(labels)
      yield* waitFor(
        `the network has read ${labels}`,
        ask(`{ network(id: "eth") { checkpoint { cursor { primary } } } }`),
        ({ network }) => Number(network.checkpoint?.cursor.primary) === labels.length - 1,
      )
    })

    /** The number of events in each batch that has added to a ledger. That of a batch of reverts is negative. */
    const batchesOf = (ledger: Ledger) =>
      Array.from(output.stdout.matchAll(new RegExp(`^${ledger} (-?\\d+)$`, "gm")), ([, size]) => Number(size))

    const rewind = (block: number) => ask(`mutation { rewindNetwork(id: "eth", to: { primary: "${block}" }) { id } }`)
    const stop = Effect.map(launched.stop, (code) => assert.equal(code, 0))
    return {
      url: url()!,
      output,
      ask,
      emit,
      skip,
      unfinished,
      faults,
      untilFinished,
      assertQuiet,
      untilQuiet,
      retry,
      read,
      batchesOf,
      rewind,
      stop,
      kill,
    }
  })

  return { sql, entriesIn, untilEntries, keysOf, setBank, start }
})
