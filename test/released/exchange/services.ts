/* Runs program.ts with its node, its bank and the receivers of its webhooks. */
import assert from "node:assert/strict"
import { join } from "node:path"
import { Effect } from "effect"
import { freePort } from "../../support/free-port.ts"
import { graphqlData } from "../../support/graphql.ts"
import { launchNode, temporaryFolder } from "../../support/process.ts"
import { type Answer, respond, startReceiver } from "../../support/receiver.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { startNode, TOKEN } from "../chain.ts"
import { bodyOf, PATIENCE_MS, startReceivers } from "../receivers.ts"
import { isSince, type Release } from "../releases.ts"
import type { Settings, StreamItem, StreamName } from "./program.ts"
import { ALICE, TRANSFERS } from "./transfers.ts"

export const PROGRAM = join(import.meta.dirname, "program.ts")

const SINKS = ["ledger", "durable", "flaky", "paused", "throttled", "treasury", "bursts"]

/** The recording begins just after its blocks were mined. The upgrade follows while the bank still knows its keys. */
export const DATES = { genesis: "2026-01-01T00:00Z", recording: "2026-01-01T00:01Z", upgrade: "2026-01-01T02:00Z" }

const secondsOf = (date: string) => Date.parse(date) / 1000

/** 0.13.0 compares the times of blocks with those of list changes. Block 26 is the last before the recording. */
const timeOf = (release: Release, block: number) => {
  if (!isSince(release, "0.13.0")) return secondsOf(DATES.genesis) + block
  return block <= 26 ? secondsOf(DATES.recording) - 26 + block : secondsOf(DATES.upgrade) - 38 + block
}

/** The variables that make a process's clock run from a date, so that recorded rows never outlive their retention. */
const clockFrom = (date: string) => {
  const code = `const { now } = Date; Date.now = () => now() + ${Date.parse(date) - Date.now()}`
  return { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(code)}` }
}

/** The variables with which `backup` and `restore` find blockwatcher's tables, and share the program's clock. */
export const variablesFor = (database: string, date: string) => ({
  ...clockFrom(date),
  BLOCKWATCHER_DATABASE_URL: database.startsWith("postgres:")
    ? `${database}?schema=blockwatcher`
    : `sqlite:${database}`,
})

export type Variables = ReturnType<typeof variablesFor>

const PROGRESS = `{
  network(id: "eth") { checkpoint { cursor { primary } } }
  sinks { id backlog }
  actionDeliveries(first: 200) { edges { node { id action state code event { payload } } } }
  deadLetters(network: "eth", first: 200) { edges { node { id sink kind matchId reason } } }
}`

interface ActionDelivery {
  readonly id: string
  readonly action: string
  readonly state: string
  readonly code: string | null
  readonly event: { readonly payload: { readonly id?: string; readonly amount?: string } }
}

type DeadLetter = Readonly<Record<"id" | "sink" | "kind" | "matchId" | "reason", string>>

const nodesOf = <Node>({ edges }: { edges: ReadonlyArray<{ node: Node }> }) => edges.map(({ node }) => node)

/** Names what a webhook's body holds: the amount of each match, or `retracted`. */
export const itemsIn = (body: any): Array<string> =>
  body.type === "retracted" ? ["retracted"] : (body.matches ?? [body]).map(({ event }: any) => event.args.value)

interface Options extends Pick<Settings, "database" | "lists" | "throttle"> {
  readonly release: Release
  readonly program: string
  readonly chain: ReadonlyArray<number>
  readonly variables: Variables
  /** The bank's answers by the id of the payout. It pays all others. */
  readonly bankAnswers?: Readonly<Record<string, Answer>>
}

export const startExchange = Effect.fnUntraced(function* (options: Options) {
  const { release, program, database, lists, throttle, chain, variables, bankAnswers = {} } = options
  const node = yield* startNode(chain, { transfers: TRANSFERS, timeOf: (block) => timeOf(release, block) })
  const { receiver, secrets, newDeliveries } = yield* startReceivers(SINKS.map((id) => ({ id })))
  const bank = yield* startReceiver()
  const payoutIn = (body: Buffer): string => JSON.parse(String(body)).id
  bank.always(({ body }) => bankAnswers[payoutIn(body)] ?? respond(200, { body: "{}" }))

  const port = yield* wait(freePort)
  const settings: Settings = { database, lists, throttle, port, bank: bank.origin, token: TOKEN, watched: ALICE }
  const { output, waitUntil, stop } = yield* launchNode(["--conditions=blockwatcher-source", program], {
    cwd: yield* temporaryFolder,
    env: { ...variables, ...secrets, NODE: node.url, SETTINGS: JSON.stringify(settings) },
  })
  // Vitest shows this only if the test fails.
  yield* Effect.addFinalizer(() => Effect.sync(() => console.info(output.stdout + output.stderr)))
  const url = () => /^serving (\S+)\n/m.exec(output.stdout)?.[1]
  yield* waitUntil("the program is up", () => url() !== undefined)

  // On a busy machine, a server can close an idle connection just as a request reuses it.
  const headers = { connection: "close" }
  const ask = (query: string) => wait(() => graphqlData(url()!, query, {}, headers))
  const request = (method: string, path: string) =>
    wait(async () => {
      const response = await fetch(`http://127.0.0.1:${port}/${path}`, { method, headers })
      const text = await response.text()
      assert.ok(response.ok, text)
      return JSON.parse(text)
    })

  const look = Effect.gen(function* () {
    const { network, sinks, actionDeliveries, deadLetters } = yield* ask(PROGRESS)
    const entries: Array<{ text: string }> = yield* request("GET", "")
    const keys: Record<string, Array<string>> = {}
    for (const { body, headers } of bank.requests) (keys[payoutIn(body)] ??= []).push(headers["idempotency-key"]!)
    const accepted = newDeliveries()
    return {
      block: Number(network.checkpoint?.cursor.primary),
      behind: (sinks as Array<{ id: string; backlog: number }>)
        .filter(({ backlog }) => backlog > 0)
        .map(({ id }) => id),
      unfinished: nodesOf<ActionDelivery>(actionDeliveries).filter(({ state }) => !/SUCCEEDED|CANCELLED/.test(state)),
      deadLetters: nodesOf<DeadLetter>(deadLetters),
      entries: entries.map(({ text }) => text),
      /** The idempotency key of each request to the bank, by the id of the payout. */
      keys,
      /** What each sink's receiver has accepted. */
      sent: Object.fromEntries(SINKS.map((id) => [id, (accepted[id] ?? []).map(bodyOf).flatMap(itemsIn)])),
    }
  })

  return {
    node,
    receiver,
    ask,
    stop,
    look,
    withdraw: (method: "bank" | "wire", customer: string, id: string) => request("POST", `${method}/${customer}/${id}`),
    /** Reads a Stream from its beginning or after a position, up to the payment of an amount. */
    readStream: (name: StreamName, last: string, ...after: [position?: string]): Effect.Effect<Array<StreamItem>> =>
      request("GET", [name, last, ...after].map((part) => encodeURIComponent(part!)).join("/")),
    until: (what: string, holds: (state: Effect.Success<typeof look>) => boolean) =>
      waitFor(what, look, holds, PATIENCE_MS),
  }
})

export type Exchange = Effect.Success<ReturnType<typeof startExchange>>

export type State = Effect.Success<Exchange["look"]>
