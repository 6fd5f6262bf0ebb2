import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { LagJudge } from "../../../../../core/runtime/network/lag/judge.ts"
import { lookUp } from "../../../../../core/runtime/network/lag/look-up.ts"
import { SourceReports } from "../../../../../core/runtime/network/lag/reports.ts"
import { endOf, type Source, type SourcePoll } from "../../../../../core/plugin/index.ts"
import { DAY, HOUR, MINUTE } from "../../../../support/constants.ts"

/** A chain and its reader, as functions of the second. By default, block 1,000,000 is new, and one comes each second. */
interface Story {
  readonly head?: (t: number) => number
  readonly confirmed?: (head: number, t: number) => number
  readonly timeOf?: (block: number) => number
  /** The usual wait for finality; null if it is unknown. */
  readonly finality?: number | null
  readonly clock?: SourcePoll["clock"]
  readonly isLocal?: boolean
  readonly backlog?: number
  readonly batch?: number
  /** Blocks per second, for a batch that begins then. */
  readonly speed?: (t: number) => number
  readonly polls?: (t: number) => boolean
  /** Another fault stops the network. */
  readonly isDown?: (t: number) => boolean
  /** What a source without `polled` offers. */
  readonly plugin?: "heads" | "the hook head"
}

const TOP = 1_000_000
const floorTo = (value: number, step: number) => Math.floor(value / step) * step

/** Plays seven hours, and returns each change of the verdict with its second. */
const play = Effect.fnUntraced(function* (story: Story) {
  const { head = (t) => TOP + t, confirmed = (block) => block, timeOf = (block) => block - TOP } = story
  const { finality, clock = "exact", speed = () => 1e6, batch = 1000, plugin } = story
  let t = 0
  const look = () => ({ latest: head(t), confirmed: confirmed(head(t), t) })
  const blockAt = (primary: number) => ({ primary, hash: "", time: timeOf(primary) * 1000 })
  const source = {
    ...(plugin !== "heads" && { head: Effect.sync(look) }),
    blockAt: (primary) => Effect.succeed(blockAt(primary)),
    isLocal: Effect.succeed(story.isLocal ?? false),
  } satisfies Partial<Source<unknown>> as unknown as Source<unknown>
  const time = { ...(yield* Clock.Clock), currentTimeMillis: Effect.sync(() => t * 1000) }
  let read = look().confirmed - (story.backlog ?? 0)
  let reading: { readonly to: number; readonly until: number } | null = null
  const [reports, judge] = [new SourceReports(endOf(read), 0, plugin !== "heads"), new LagJudge()]
  const changes: Array<{ readonly cause: string | null; readonly t: number }> = []
  for (; t < 7 * HOUR; t++) {
    if (story.isDown?.(t)) continue
    const now = t * 1000
    if (reading !== null && t >= reading.until) {
      read = reading.to
      reading = null
      reports.onBatch({ events: [], upTo: endOf(read), times: [blockAt(read)], resume: [], interests: 1 }, now)
    }
    if (reading === null && story.polls?.(t) !== false) {
      const found = look()
      reports.onHead(endOf(found.latest), now)
      const final = { time: blockAt(found.confirmed).time, usualMs: finality ? finality * 1000 : undefined }
      const poll = { ...found, time: blockAt(found.latest).time, clock, intervalMs: 1000 }
      if (plugin === undefined) reports.onPoll(finality === undefined ? poll : { ...poll, finality: final }, now)
      const to = Math.min(found.confirmed, read + batch)
      if (to > read && speed(t) > 0) reading = { to, until: t + (to - read) / speed(t) }
    }
    if (t % 5 !== 0) continue
    const cause = judge.judge(reports, read, now)?.cause ?? null
    if (cause !== (changes.at(-1)?.cause ?? null)) changes.push({ cause, t })
    yield* Effect.provideService(lookUp(source, reports, judge, read), Clock.Clock, time)
  }
  return changes
})

const every = (seconds: number, late = 0): Story => ({
  head: (t) => TOP + Math.floor(t / seconds),
  timeOf: (block) => (block - TOP) * seconds - late,
})
const inSecondHour = (t: number) => t >= HOUR && t < 2 * HOUR
const slowed = (speed: number) => (t: number) => (inSecondHour(t) ? speed : 50)
const BITCOIN = { clock: { maxAgeMs: 6 * HOUR * 1000 }, confirmed: (head: number) => head - 5 }
const STEPS = { confirmed: (head: number) => floorTo(head - 900, 1500), finality: 40 * MINUTE }

describe("there is no fault for", () => {
  const stories: Record<string, Story> = {
    "a network that keeps up": {},
    "a catch-up of a minute": { backlog: 8 * HOUR, speed: () => 480 },
    "short outages that are made up for": { speed: () => 50, batch: 30, isDown: (t) => t % 80 > 40 },
    "an idle chain with an old head": { head: () => TOP, timeOf: () => -DAY, confirmed: (head) => head - 12 },
    "a local fork of last week": { ...every(12, 7 * DAY), isLocal: true },
    "a local clock that jumps": {
      timeOf: (block) => block * DAY,
      confirmed: (head) => head - 64,
      finality: 20 * MINUTE,
      isLocal: true,
    },
    "times that are years old": every(12, 1000 * DAY),
    "a server's clock that is five minutes ahead": every(12, 5 * MINUTE),
    "a node that syncs": { head: (t) => TOP + Math.min(t, 10 * t - DAY) },
    "two hours between Bitcoin blocks": { ...every(2 * HOUR, HOUR), ...BITCOIN },
    "finality in steps of 25 minutes, each read slowly": { ...STEPS, speed: () => 2, batch: 32 },
    "blocks on demand that become final in time": {
      ...every(3 * HOUR),
      confirmed: (_, t) => TOP + Math.floor((t - 20 * MINUTE) / (3 * HOUR)),
      finality: 20 * MINUTE,
    },
    "a plugin that waits for finality": { ...STEPS, plugin: "heads" },
    "a plugin that waits for slow confirmations": { ...every(40 * MINUTE), ...BITCOIN, plugin: "heads" },
    "a plugin that polls twice an hour": {
      ...BITCOIN,
      polls: (t) => t % 1800 === 1,
      batch: TOP,
      plugin: "the hook head",
    },
    "a plugin that reports only news": { polls: (t) => t < HOUR && t % 100 < 20, plugin: "heads" },
  }
  for (const [name, story] of Object.entries(stories))
    it.effect(name, () => Effect.map(play(story), (changes) => assert.deepStrictEqual(changes, [])))
})

describe("a catch-up is one fault until it has ended:", () => {
  const stories: Record<string, readonly [from: number, until: number | null, Story]> = {
    "one that does not gain": [100, null, { backlog: 8 * HOUR, speed: () => 1, batch: 30 }],
    "one that barely gains": [100, null, { backlog: 8 * HOUR, speed: () => 1.15, batch: 30 }],
    "one that takes two hours": [100, 2 * HOUR, { backlog: 8 * HOUR, speed: () => 5, batch: 30 }],
    "one that gains only after an hour": [
      100,
      2 * HOUR,
      { backlog: 8 * HOUR, speed: (t) => (t < HOUR ? 1 : 9), batch: 45 },
    ],
    "one whose batches take eight minutes": [100, null, { ...every(12), backlog: 900_000, speed: () => 2 }],
    "one that an outage sets back": [100, null, { backlog: 900_000, speed: () => 2, batch: 30, isDown: inSecondHour }],
    "one towards finality that comes in steps": [100, null, { ...STEPS, backlog: 50_000, speed: () => 2, batch: 32 }],
    "one after a burst of blocks": [
      HOUR + 100,
      HOUR + 2500,
      { head: (t) => TOP + t + (t >= HOUR ? 50_000 : 0), speed: () => 21, batch: 105, isLocal: true },
    ],
    // The alert about the outage ends 30 s after it.
    "one that follows an outage": [2 * HOUR + 20, 3 * HOUR, { speed: () => 2, batch: 30, isDown: inSecondHour }],
  }
  for (const [name, [from, until, story]] of Object.entries(stories))
    it.effect(name, () =>
      Effect.map(play(story), ([begin, end, ...more]) => {
        assert.strictEqual(begin?.cause, "network_behind")
        assert.closeTo(begin!.t, from, 5)
        if (until === null) assert.isUndefined(end)
        else assert.closeTo(end!.t, until, 60)
        assert.isEmpty(more)
      }),
    )
})

describe("an hour's trouble is one fault, which ends:", () => {
  const stories: Record<string, readonly [cause: string, within: number, Story]> = {
    "half the pace": ["network_behind", 180, { speed: slowed(0.5), batch: 16 }],
    "half the pace in ever larger batches": ["network_behind", 180, { speed: slowed(0.5) }],
    "half the pace of slow blocks": ["network_behind", 180, { ...every(12), speed: slowed(1 / 24), batch: 32 }],
    "a pace that wavers around the chain's": [
      "network_behind",
      180,
      { speed: (t) => slowed(t < HOUR + 200 ? 0.5 : t % 600 < 300 ? 0.9 : 1.1)(t), batch: 16 },
    ],
    "half the pace between short errors": [
      "network_behind",
      180,
      { speed: slowed(0.5), batch: 4, isDown: (t) => t % 20 > 12 },
    ],
    "a node that works too briefly to make up for its errors": [
      "network_behind",
      240,
      { speed: slowed(2), batch: 4, isDown: (t) => inSecondHour(t) && (t - HOUR) % 65 < 40 },
    ],
    "a read that hangs": ["network_behind", 180, { speed: slowed(1 / HOUR) }],
    "a poll that hangs": ["source_stalled", 180, { polls: (t) => !inSecondHour(t) }],
    "a node at half the pace": ["head_old", 180, { head: (t) => TOP + (inSecondHour(t) ? (t + HOUR) >> 1 : t) }],
    "stalled finality": [
      "finality_stalled",
      HOUR,
      { confirmed: (head, t) => floorTo((inSecondHour(t) ? TOP + HOUR : head) - 768, 384), finality: 20 * MINUTE },
    ],
    "a plugin that reports heads and reads nothing": ["network_behind", 180, { speed: slowed(0), plugin: "heads" }],
    "a slow plugin with confirmations": [
      "network_behind",
      180,
      { ...BITCOIN, speed: slowed(0.5), batch: 4, plugin: "the hook head" },
    ],
    "a plugin that falls silent": ["source_stalled", 180, { polls: (t) => !inSecondHour(t), plugin: "heads" }],
  }
  for (const [name, [cause, within, story]] of Object.entries(stories))
    it.effect(name, () =>
      Effect.map(play(story), (changes) => {
        assert.deepStrictEqual(
          changes.map((change) => change.cause),
          [cause, null],
        )
        assert.closeTo(changes[0]!.t, HOUR + within / 2, within / 2)
        assert.isAtLeast(changes[1]!.t, 2 * HOUR)
      }),
    )
})

describe("a start does not hide", () => {
  const stalled = { confirmed: () => TOP - 6 * HOUR, finality: null }
  const stories: Record<string, readonly [cause: string, within: number, Story]> = {
    "stalled finality of an unknown chain": ["finality_stalled", 60, stalled],
    "stalled finality of a local chain": ["finality_stalled", 60, { ...stalled, isLocal: true }],
    "finality that moves far behind": ["finality_stalled", 60, { confirmed: (head) => head - DAY, finality: HOUR }],
    "a node that is a day behind": ["head_old", 90, every(12, DAY)],
    "a Bitcoin node that is a day behind": ["head_old", 60, { ...every(600, DAY), ...BITCOIN }],
    "a source that never reports": ["source_stalled", 6 * MINUTE, { polls: () => false }],
    "a plugin that never reads": ["network_behind", 75 * MINUTE, { speed: () => 0, plugin: "heads" }],
  }
  for (const [name, [cause, within, story]] of Object.entries(stories))
    it.effect(name, () =>
      Effect.map(play(story), (changes) => {
        assert.deepStrictEqual(
          changes.map((change) => change.cause),
          [cause],
        )
        assert.isAtMost(changes[0]!.t, within)
      }),
    )
})
