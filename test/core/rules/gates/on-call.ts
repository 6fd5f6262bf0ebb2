import { Context, Effect, Exit, Scope } from "effect"
import { Feed, type Match, type SinkEvent } from "../../../../core/index.ts"
import { endOf } from "../../../../core/model/cursor.ts"
import { faults } from "../../../../core/services/health/faults/faults.ts"
import pagerduty from "../../../../plugins/sinks/pagerduty/index.ts"
import { startChat } from "../../../support/destinations/chat.ts"
import { startPagerDuty } from "../../../support/destinations/pagerduty.ts"
import { slackApp } from "../../../support/destinations/slack.ts"
import { makeTime } from "../../../support/destinations/time.ts"
import { checkpointOf } from "../../../support/network.ts"
import { networkNow, openStorage, resourcesOf, runOver } from "../../../support/runtime.ts"
import { type Reading, TimedChain } from "./chain.ts"

/** It warns below 10, and pages below 5. */
export const twoLevels = (id: string, gate: object = {}, predicate = "value < 10") => ({
  id,
  network: "net",
  selector: {},
  predicate,
  gate: { type: "edge", by: "key", criticalWhen: "value < 5", ...gate },
})

/** A chat that gets everything, and a pager and a webhook that get what is critical. */
export const startOnCall = Effect.fnUntraced(function* (feedRetention = 1000) {
  const [time, chain] = [makeTime(), new TimedChain()]
  const [pager, chat] = [yield* startPagerDuty(Infinity), yield* startChat(slackApp)]
  const sent: Array<SinkEvent> = []
  const storage = yield* openStorage(":memory:")
  const outer = yield* Effect.scope
  const run = Effect.gen(function* () {
    const scope = yield* Scope.fork(outer)
    const runtime = yield* runOver(storage, {
      plugins: [chain.plugin, time.watch(pagerduty), time.watch(slackApp.plugin)],
      settings: { feedRetention },
      resources: {
        networks: [{ id: "net", module: "timed", config: {}, journalDepth: 5 }],
        sinks: [
          { id: "hook", deliver: (event) => Effect.sync(() => sent.push(event)) },
          { id: "pager", module: "pagerduty", config: pager.config },
          { id: "chat", module: "slack", config: chat.config },
        ],
        routes: [
          { id: "all", match: {}, sinks: ["chat"] },
          { id: "pages", match: { severity: ["critical"] }, sinks: ["pager", "hook"] },
        ],
      },
    }).pipe(Scope.provide(scope))
    return { scope, runtime }
  })
  let life = yield* run
  const isDelivered = Effect.gen(function* () {
    const isRead = checkpointOf(yield* networkNow(life.runtime, "net")) === chain.head
    return isRead && (yield* storage.sinksWithBacklog("net")).length === 0
  }).pipe(Effect.orDie)
  const mine = (...readings: ReadonlyArray<readonly [key: string, value: number]>) => {
    chain.add(
      chain.head + 1,
      readings.map(([key, value], at): Reading => ({ key, value, at })),
    )
    return time.until(`block ${chain.head} is delivered`, isDelivered)
  }
  const resources = () => resourcesOf(life.runtime)
  const feed = () => Context.get(life.runtime, Feed)
  return {
    time,
    pager,
    chat,
    sent,
    storage,
    resources,
    feed,
    mine,
    /** Takes back what is after a place in a block, and replaces it with an empty block. */
    fork: Effect.fnUntraced(function* (after: number, at?: number) {
      yield* resources().pauseNetwork("net")
      const isPaused = Effect.map(networkNow(life.runtime, "net"), ({ state }) => state === "PAUSED")
      yield* time.until("the network is paused", isPaused)
      chain.blocks.length = after + 1
      const last = chain.blocks[after]!
      last.readings = last.readings.filter((reading) => reading.at! <= (at ?? Infinity))
      yield* resources().rewindNetwork("net", at === undefined ? endOf(after) : { primary: after, secondary: at })
      yield* resources().resumeNetwork("net")
      yield* mine()
    }),
    restart: Effect.gen(function* () {
      yield* time.run(Scope.close(life.scope, Exit.void))
      life = yield* run
    }),
    /** Stops the runtime, and starts it again when these seconds have passed. */
    stayDown: Effect.fnUntraced(function* (seconds: number) {
      yield* time.run(Scope.close(life.scope, Exit.void))
      yield* time.run(Effect.sleep(seconds * 1000))
      life = yield* run
    }),
    /** The number of incidents that a fault would name if the pager got another key. */
    stranded: Effect.gen(function* () {
      const put = (config: object) => time.run(resources().putSink({ id: "pager", module: "pagerduty", config }))
      yield* put({ ...pager.config, routing_key: "w".repeat(32) })
      const fault = (yield* Effect.provideContext(faults, life.runtime)).find(
        ({ cause }) => cause === "incidents_left_open",
      )
      yield* put(pager.config)
      return fault?.text.match(/ of monitor /g)!.length ?? 0
    }),
    /** Lets the periodic jobs run. */
    pass: (seconds: number) => time.run(Effect.sleep(seconds * 1000)),
    /** The matches that the webhook got. */
    pages: () => sent.filter((event) => event.type === "match") as ReadonlyArray<Match>,
    unacknowledged: Effect.map(
      Effect.suspend(() => feed().unacknowledged()),
      ({ groups }) => groups.map(({ newest }) => newest.match.id),
    ),
  }
})
