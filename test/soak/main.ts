// Runs a server under light load with everything that operators do around it. Linux only.
// Through its outages, backups and restores, its memory, descriptors and files must stay flat.
// node test/soak/main.ts [MINUTES, default 60] [sqlite (default) | postgres]
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, type Duration, Effect, Schedule, Schema } from "effect"
import { transports } from "../../bench/readers/clients.ts"
import { transfer } from "../../server/devnet/simulated/transfer.ts"
import { heldFaults } from "../support/consumer.ts"
import { graphqlData } from "../support/graphql.ts"
import { heldAt } from "../support/resetting-receiver.ts"
import { startDeployment } from "./deployment.ts"
import { type Sample, takeSample, trendsOf } from "./samples.ts"

const minutes = Schema.decodeSync(Schema.FiniteFromString.check(Schema.isGreaterThanOrEqualTo(1)))(
  process.argv[2] ?? "60",
)

const kind = Schema.decodeUnknownSync(Schema.Literals(["sqlite", "postgres"]))(process.argv[3] ?? "sqlite")

/** A minute, and the minute of grace that the documentation recommends. */
const LONGEST_SILENCE_SECONDS = 120

/** In a shorter run, growth is reported but is no failure. */
const STEADY_MINUTES = 20

/** How long anything may take on a very busy machine. */
const PATIENCE = "5 minutes"

const FEED = `subscription { feed(after: "0") { __typename position ... on MatchEmitted { match { id event } } } }`

Effect.gen(function* () {
  const { url, pid, retained, crashed, database, chain, node, receiver, heartbeats, keys, mount, backUp, restore } =
    yield* startDeployment(kind)
  const counts = { reorgs: 0, rotations: 0, reads: 0, backups: 0, scrapes: 0 }
  /** While the sink waits for a key that does not come, its network is not ready, so no heartbeat is expected. */
  const outages: Array<{ readonly from: number; to: number }> = []
  const samples: Array<Sample> = []
  const headers = () => ({ authorization: `Bearer key-${keys.mounted}` })
  // A rotation can overtake a request.
  const ask = <A>(request: () => Promise<A>) =>
    Effect.tryPromise(request).pipe(Effect.retry({ times: 3, schedule: Schedule.spaced("1 second") }))
  const poll = <A, E>(look: Effect.Effect<A, E>, until: (value: A) => boolean) =>
    Effect.repeat(Effect.delay(look, "2 seconds"), { until }).pipe(Effect.timeoutOption(PATIENCE), Effect.andThen(look))
  const deadLetters = ask(async (): Promise<number> => {
    return (await graphqlData(url, `{ deadLetters(network: "net") { totalCount } }`, {}, headers())).deadLetters
      .totalCount
  })

  let value = 0
  const logs = () => Array.from({ length: 8 }, () => transfer(1, 2, 3, value++))
  const mine = Effect.sync(() => {
    if (chain.head.number % 13 < 12) return chain.mine(1, logs)
    const depth = 1 + (counts.reorgs++ % 5)
    return chain.reorg(depth, { length: depth + 1, logs })
  })

  /** The old key is revoked first. Every tenth time, the new one comes only after there are dead letters. */
  const rotate = Effect.gen(function* () {
    keys.receiver++
    if (counts.rotations++ % 10 === 0) {
      const outage = { from: Date.now(), to: Infinity }
      outages.push(outage)
      if ((yield* poll(deadLetters, (count) => count > 0)) === 0) return yield* Effect.fail("no dead letters were made")
      outage.to = Date.now()
      yield* Effect.sleep("15 seconds")
    }
    keys.node++
    yield* Effect.sleep("3 seconds")
    mount(keys.node)
  })

  /** Reads from "0" to the first live item. A rotation or pruning may end it early. */
  const read = (transport: keyof typeof transports) =>
    Effect.callback<void, string>((resume) => {
      const key = keys.mounted
      const onMessage = (text: string) => {
        if (text.includes("CheckpointAdvanced")) counts.reads++
        else if (text.includes("__typename")) return
        resume(/CheckpointAdvanced|STALE_POSITION/.test(text) ? Effect.void : Effect.fail(`a reader got ${text}`))
        close()
      }
      const onEnd = () => resume(key === keys.mounted ? Effect.fail("a reader was disconnected") : Effect.void)
      const close = transports[transport]({ url, query: FEED, headers: headers(), onMessage, onEnd })
      return Effect.sync(close)
    }).pipe(Effect.tapError(Console.log), Effect.retry({ times: 1 }))

  const scrape = ask(async () => {
    const response = await fetch(new URL("/metrics", url), { headers: headers() })
    if (!(await response.text()).includes("blockwatcher_")) throw new Error(`/metrics answered ${response.status}`)
    counts.scrapes++
  })

  const sample = Effect.flatMap(database.bytes, (bytes) => {
    samples.push(takeSample(pid(), { ...bytes, retained: retained() }))
    const line = { ...samples.at(-1), requests: receiver.requests.length, heartbeats: heartbeats.length, ...counts }
    return Console.log(new Date().toISOString(), JSON.stringify(line))
  })

  const freezeNode = Effect.sync(() => node.pause()).pipe(
    Effect.andThen(Effect.sleep("10 seconds")),
    Effect.ensuring(Effect.sync(() => node.resume())),
  )

  /** The seconds between heartbeats, without the outages. */
  const silencesSince = (start: number) =>
    [...heartbeats.filter((time) => time > start), Date.now()].map((end, i, ends) => {
      const begin = ends[i - 1] ?? start
      const excused = outages.reduce(
        (sum, { from, to }) => sum + Math.max(0, Math.min(to, end) - Math.max(from, begin)),
        0,
      )
      return Math.round((end - begin - excused) / 1000)
    })

  const untilUp = poll(Effect.isSuccess(deadLetters), Boolean)

  const differencesAtReceiver = Effect.suspend(() => {
    const canonical = chain.canonicalLogs(1).map(({ block, hash, index }) => ({ monitor: "all", block, hash, index }))
    return poll(
      Effect.sync(() => heldFaults(heldAt(receiver.requests, "/hook"), canonical)),
      (faults) => faults.length === 0,
    ).pipe(
      Effect.tap(({ length }) =>
        Console.log(`${canonical.length} canonical matches, ${length} differences at the receiver`),
      ),
    )
  })

  /** Restores a backup that is 100 blocks old, after a reorg that only the lost database could have retracted. */
  const loseDatabase = Effect.gen(function* () {
    yield* backUp
    chain.mine(100, logs)
    const before = yield* differencesAtReceiver
    yield* restore
    chain.reorg(20, { length: 21, logs })
    yield* untilUp
    return [...before, ...(yield* differencesAtReceiver)]
  })

  // The restores come first and last, because a restart in between would hide growth.
  const soak = Effect.gen(function* () {
    chain.mine(5, logs)
    yield* untilUp
    const differences = [...(yield* differencesAtReceiver), ...(yield* loseDatabase)]
    const start = Date.now()
    const every = <E>(interval: Duration.Input, task: Effect.Effect<unknown, E>) =>
      Effect.forever(Effect.delay(Effect.timeout(task, PATIENCE), interval))
    yield* Effect.raceAllFirst([
      Effect.sleep(minutes * 60_000),
      every("1 second", mine),
      every("20 seconds", rotate),
      every("15 seconds", read("websocket")),
      every("15 seconds", read("sse")),
      every(
        "30 seconds",
        ask(() => graphqlData(url, "{ matches(first: 1000) { edges { node { id event } } } }", {}, headers())),
      ),
      every(
        "1 minute",
        Effect.map(backUp, () => counts.backups++),
      ),
      every("100 seconds", freezeNode),
      every("130 seconds", database.lock),
      every("5 seconds", scrape),
      every("15 seconds", sample),
    ])

    const silence = Math.max(...silencesSince(start))
    keys.node = ++keys.receiver
    mount(keys.node)
    differences.push(...(yield* differencesAtReceiver), ...(yield* loseDatabase))
    const trends = trendsOf(samples)
    yield* Console.table(trends)
    yield* Console.log(
      `${heartbeats.length} heartbeats, at most ${silence} s apart outside ${outages.length} outages of the sink`,
    )
    const growing = trends.filter(({ isFlat }) => !isFlat && minutes >= STEADY_MINUTES)
    const faults = [...differences.slice(0, 20), ...growing.map(({ name }) => `${name} grows`)]
    if (silence > LONGEST_SILENCE_SECONDS) faults.push("the heartbeat stopped")
    yield* faults.length === 0 ? Console.log("PASSED") : Effect.fail(faults.join("\n"))
  })
  yield* Effect.raceFirst(soak, crashed)
}).pipe(Effect.scoped, NodeRuntime.runMain)
