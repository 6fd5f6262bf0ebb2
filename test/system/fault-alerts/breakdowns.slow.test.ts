import { globSync, rmSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { it } from "@effect/vitest"
import { Effect, type Scope } from "effect"
import type { NodeFault } from "../../../server/devnet/simulated/fault.ts"
import { standsStill } from "../../../server/devnet/simulated/faults/chain.ts"
import { drops, hangs, html } from "../../../server/devnet/simulated/faults/transport.ts"
import { addressOf, TRANSFER } from "../../../server/devnet/simulated/transfer.ts"
import { startPagerDuty } from "../../support/destinations/pagerduty.ts"
import { startServe } from "../../support/process.ts"
import { type Answer, respond, startReceiver } from "../../support/receiver.ts"
import { canMount, serveOnSmallDisks } from "../monitoring/small-disks.ts"
import {
  ask,
  expectFiring,
  expectResolved,
  FEED,
  type Installation,
  inTurn,
  playAll,
  type Story,
  untilPastIsRead,
  untilReading,
} from "./installation.ts"

type Repair = Effect.Effect<unknown>
type Break = (at: Installation, url: string) => Effect.Effect<Repair, unknown, Scope.Scope>

/** Opens a second connection to the server's database. */
const openDatabase = ({ cwd }: Installation) =>
  Effect.acquireRelease(
    Effect.sync(() => new DatabaseSync(globSync(`${cwd}/**/*.db`)[0]!, { timeout: 60_000 })),
    (database) => Effect.sync(() => database.close()),
  )

const breakdown = (cause: string, says: RegExp, breakIt: Break): Story =>
  Effect.fnUntraced(function* (at) {
    const { url } = yield* inTurn(startServe({}, { cwd: at.cwd }))
    yield* untilReading(url)
    yield* Effect.scoped(
      Effect.flatMap(openDatabase(at), (database) => untilPastIsRead(async (sql) => database.prepare(sql).all())),
    )
    const repair = yield* breakIt(at, url)
    yield* expectFiring(at, url, { cause, says })
    yield* repair
    yield* expectResolved(at, url)
  })

const nodeThat =
  (fault: () => NodeFault): Break =>
  ({ node }) =>
    Effect.sync(() => Effect.sync(node.misbehave(fault())))

const nodeAnswers =
  (status: number): Break =>
  ({ node }) =>
    Effect.sync(() => {
      const before = node.fault
      node.fault = () => ({ http: { status, body: '{"message":"no"}' } })
      return Effect.sync(() => (node.fault = before))
    })

/** A monitor with a match in every block, for one sink. */
const withTransfersTo = ({ network, seed }: Installation, sink: object) =>
  seed({
    "sinks/other.json": { id: "other", ...sink },
    "monitors/transfers.json": {
      id: "transfers",
      network,
      selector: { kind: "event", address: [addressOf(1)], event: TRANSFER },
      sinks: ["other"],
    },
  })

const webhookAnswers = (answer: Answer): Break =>
  Effect.fnUntraced(function* (at, url) {
    const receiver = yield* startReceiver()
    receiver.always(answer)
    // A webhook may keep a ledger, so these keys would be a fault of their own.
    yield* at.editNetwork((yaml) => yaml.replaceAll(/^ *(head_first|trust_logs): true.*$/gm, ""))
    yield* withTransfersTo(at, { module: "webhook", config: { url: receiver.origin } })
    return Effect.suspend(() => {
      receiver.always(respond(200))
      return ask(
        url,
        `mutation { resumeSink(id: "other") { id } replayDeadLetters(network: "${at.network}") { delivered } }`,
      )
    })
  })

const fullDisk = (disk: "data" | "log", cause: string, says: RegExp): Story =>
  Effect.fnUntraced(function* (at) {
    if (disk === "log") yield* withTransfersTo(at, { module: "log", config: {} })
    const { url, fill } = yield* inTurn(serveOnSmallDisks({}, at.cwd))
    yield* untilReading(url)
    const free = fill(disk)
    yield* expectFiring(at, url, { cause, says })
    free()
    if (disk === "log") yield* ask(url, `mutation { replayDeadLetters(network: "${at.network}") { delivered } }`)
    yield* expectResolved(at, url)
  })

const BREAKDOWNS: Readonly<Record<string, Story>> = {
  "the node's key expires": breakdown("node_refusing_key", /not seeing events.*401.*Renew the key/s, nodeAnswers(401)),
  "the node's quota is used up": breakdown("node_rate_limited", /429.*raise the quota/s, nodeAnswers(429)),
  "the node closes connections": breakdown("node_down", /not seeing events.*Check the node/s, nodeThat(drops)),
  "the node hangs": breakdown("node_down", /not seeing events.*Check the node/s, nodeThat(hangs)),
  "the node answers with a web page": breakdown("node_down", /not seeing events.*Check the node/s, nodeThat(html)),
  "the node stands still": breakdown("chain_silent", /not seeing events.*block explorer/s, nodeThat(standsStill)),

  "finality stands still": Effect.fnUntraced(function* (at) {
    at.switches.finalizes = false
    at.chain.finalized = 10
    yield* at.editNetwork((yaml) => yaml.replace(/confirmations: 0/, "confirmations: finalized"))
    const { url } = yield* inTurn(startServe({}, { cwd: at.cwd }))
    yield* expectFiring(at, url, { cause: "finality_stalled", says: /not seeing events.*final/s })
    at.switches.finalizes = true
    yield* expectResolved(at, url)
  }),

  "the network is left paused": breakdown("network_paused", /paused.*resumeNetwork/s, ({ network }, url) =>
    Effect.as(
      ask(url, `mutation { pauseNetwork(id: "${network}") { id } }`),
      ask(url, `mutation { resumeNetwork(id: "${network}") { id } }`),
    ),
  ),

  "a monitor's read reverts": breakdown(
    "monitor_error",
    /Monitor price is not seeing events(?=.*reverted).*Correct its definition/s,
    ({ network, seed, switches }) => {
      switches.feedReverts = true
      const reads = { price: { address: FEED, function: "function price() view returns (uint256)" } }
      const price = { id: "price", network, selector: { kind: "state", every: 1, reads }, predicate: "reads.price > 5" }
      return Effect.as(
        seed({ "monitors/price.json": price }),
        Effect.sync(() => (switches.feedReverts = false)),
      )
    },
  ),

  "a receiver fails": breakdown(
    "sink_down",
    /Sink other is not delivering.*500.*Check the receiver/s,
    webhookAnswers(respond(500)),
  ),
  "a receiver refuses": breakdown(
    "sink_refusing",
    /Sink other is not delivering.*401.*replay/s,
    webhookAnswers(respond(401)),
  ),
  "a receiver is gone": breakdown(
    "sink_paused",
    /Sink other is not delivering.*410.*resumeSink/s,
    webhookAnswers(respond(410)),
  ),

  "the pager's key is revoked": breakdown(
    "sink_blocked",
    /Sink other is not delivering.*routing_key/s,
    Effect.fnUntraced(function* (at) {
      const { config } = yield* startPagerDuty()
      yield* withTransfersTo(at, { module: "pagerduty", config: { ...config, routing_key: "x".repeat(32) } })
      return withTransfersTo(at, { module: "pagerduty", config })
    }),
  ),

  "a seed file has a mistake": breakdown("seeds_refused", /bad.*blockwatcher check/s, ({ cwd, seed }) =>
    Effect.as(
      seed({ "monitors/bad.yaml": "id: [" }),
      Effect.sync(() => rmSync(`${cwd}/my-seeds/monitors/bad.yaml`)),
    ),
  ),

  "somebody locks the database": breakdown(
    "database_locked",
    /cannot use its database.*locked.*End that connection/s,
    Effect.fnUntraced(function* (at) {
      const other = yield* openDatabase(at)
      other.exec("BEGIN IMMEDIATE")
      return Effect.sync(() => other.exec("ROLLBACK"))
    }),
  ),

  ...(canMount() && {
    "the database's disk fills up": fullDisk("data", "database_disk_full", /disk is full.*Free or add space/s),
    "the log's disk fills up": fullDisk("log", "log_disk_full", /disk is full.*Free space/s),
  }),
}

it.live(
  "after each breakdown, Slack gets one useful message, and one when it is over",
  () => playAll(BREAKDOWNS),
  900_000,
)
