/*
 * The oracle of harm: a call pages while it waits if and only if running it pages, and for the same addresses.
 *
 * A running server judges random batches in real queues, and each batch is then run. The comparison has no exception. The
 * batches only keep clear of those that "Where a verdict and the alarms differ" in docs/reference/queued-calls.md lists.
 */
import { assert, layer } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { Feed } from "../../../../../../core/index.ts"
import type { CallVerdict } from "../../../../../../plugins/sources/evm-rpc/selectors/verdict.ts"
import { waitForCheckpoint } from "../../../../../support/network.ts"
import { startSafeService } from "../../../../../support/safe-service.ts"
import { casesOf, type Choices, choices, seed as firstSeed } from "../../../../../support/seed.ts"
import { wait, waitFor } from "../../../../../support/wait.ts"
import { idPart, startWatchHarness } from "../../../../../support/watch-harness.ts"
import { hasBacktested } from "../judged-watch.ts"
import { patiently } from "../patience.ts"
import { DELAY, GOVERNOR_ABI } from "../queues.ts"
import { deployOpenProtocol } from "./protocol.ts"
import { deployQueues, type OracleQueue } from "./queues.ts"

/** A seed has a batch for each of so many queues, so two seeds in a row cover all eight. */
const QUEUES_PER_SEED = 4

const from = (first: number, length: number) => Array.from({ length }, (_, i) => first + i)

const COUNT = process.env["BLOCKWATCHER_TEST_SEEDS"]

const seeds = COUNT === undefined ? casesOf(from(0, 2), from(2, 30)) : from(0, Number(COUNT))

const startOracle = Effect.gen(function* () {
  const service = yield* startSafeService()
  const harness = yield* patiently(startWatchHarness({ networkConfig: { safe_service: { url: service.url } } }))
  const { chain } = harness
  const queues = yield* deployQueues(chain, service)
  const executors = queues.map(({ executor }) => executor)
  const { watched, drawBatch } = yield* wait(() => deployOpenProtocol(chain, executors))
  const settings = { abi: GOVERNOR_ABI, presets: { "setting-changed": { page: "VotingDelaySet" } } }
  const governors = queues
    .filter(({ name }) => name.endsWith("governor"))
    .map(({ address }) => ({ address, ...settings }))
  yield* harness.putWatch([...watched, ...governors], { "safe-executed": false, "unlimited-approval": false })
  yield* waitFor("the backtests are done", harness.monitors, hasBacktested)
  yield* harness.sampled

  /** Lets time pass and waits for a sample. The server's clock stays behind, which spares it the daily inspections. */
  const sampleAfter = Effect.fnUntraced(function* (seconds: number) {
    yield* wait(() => chain.client.increaseTime({ seconds }))
    yield* wait(() => chain.mine(1))
    const head = yield* wait(() => chain.client.getBlockNumber({ cacheTime: 0 }))
    yield* waitForCheckpoint(harness.runtime(), "n", Number(head))
  })

  let after: string | null = null
  /** Returns the matches since it was last asked, apart from those that end an alert. */
  const newMatches = Effect.gen(function* () {
    const page = yield* Context.get(harness.runtime(), Feed).matches({ first: 1000, after })
    after = page.endCursor
    return page.items.map(({ match }) => match).filter(({ alert }) => alert?.status !== "resolved")
  })

  const play = Effect.fnUntraced(function* (queue: OracleQueue, random: Choices) {
    const drawn = yield* wait(() => drawBatch(random, queue.executor))
    const batch = queue.adapt?.(drawn, random) ?? drawn
    const { id, run } = yield* queue.submit(batch, random)
    const judged = Effect.map(Effect.andThen(sampleAfter(30), newMatches), (matches) =>
      matches.findLast(({ event }) => {
        const { address, stage } = (event["waiting"] ?? {}) as { address?: string; stage?: string }
        return address === queue.address && event["key"] === id && event["verdict"] != null && stage !== "proposed"
      }),
    )
    const { event, alert } = (yield* waitFor(`${queue.name} has a verdict on ${id}`, judged, Boolean))!
    const { findings } = event["verdict"] as unknown as CallVerdict

    // The delay also empties every window, so that no earlier batch counts.
    yield* sampleAfter(DELAY + 3600)
    yield* newMatches
    yield* run
    yield* sampleAfter(30)
    yield* sampleAfter(30)
    const critical = new Set((yield* harness.monitors).flatMap((one) => (one.severity === "critical" ? one.id : [])))
    const alarms = (yield* newMatches)
      .filter((match) => match.event["waiting"] === undefined)
      .filter((match) => critical.has(match.monitor) || match.alert?.severity === "critical")
      .map(({ monitor }) => monitor)

    const distinct = (all: ReadonlyArray<string>) => [...new Set(all)].toSorted()
    assert.deepStrictEqual(
      {
        pages: alert?.severity === "critical",
        about: distinct(findings.flatMap(({ harmful, address }) => (harmful ? idPart(address) : []))),
      },
      { pages: alarms.length > 0, about: distinct(alarms.map((monitor) => /\b[0-9a-f]{8}\b/.exec(monitor)![0])) },
      `${queue.name}: ${batch.map(({ text }) => text).join("; ")}. The alarms were [${alarms.join(", ")}]`,
    )
  })
  return { queues, play }
})

class Oracle extends Context.Service<Oracle, Effect.Success<typeof startOracle>>()("Oracle") {}

layer(Layer.effect(Oracle, startOracle), { excludeTestServices: true, timeout: "5 minutes" })(
  `random batches in every kind of queue (BLOCKWATCHER_TEST_SEED=${firstSeed})`,
  (it) => {
    for (const seed of seeds)
      it.effect(`page while they wait exactly if running them pages, round ${seed}`, () =>
        Effect.gen(function* () {
          const { queues, play } = yield* Oracle
          const random = choices(seed)
          for (const turn of from(seed * QUEUES_PER_SEED, QUEUES_PER_SEED))
            yield* play(queues[turn % queues.length]!, random)
        }),
      )
  },
)
