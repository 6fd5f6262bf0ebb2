import { Effect, Result } from "effect"
import { oneLine } from "../../base/defang.ts"
import { messageProblemOf } from "../../flow/message/messages.ts"
import { EntryKeys, MonitorTest, type TestEntry } from "../../model/monitor-test.ts"
import type { Problem } from "../../model/problem.ts"
import { decodeConfig } from "../../plugin/config/decode-config.ts"
import { Storage } from "../../storage/storage.ts"
import { unobserved } from "../backtest/run.ts"
import { judge } from "./judge.ts"
import { openPlayer, type TestOutcome } from "./play.ts"
import { timelineOf } from "./steps.ts"
import { type Problems, type TestSetting, subjectOf } from "./subject.ts"

const MAX_FAILURES = 5

const messageProblems = ({ expect, message }: TestEntry, i: number): Problems => {
  const path = `events.${i}.message`
  if (message === undefined) return []
  if (expect === "none") return [{ path, message: "cannot be combined with expect: none, which has no message" }]
  return oneLine(String(message)) === "" ? [{ path, message: "is blank; give a part of the sentence" }] : []
}

const repeatedFields = (entry: TestEntry, i: number): Problems =>
  Object.keys(entry.event ?? {})
    .filter((key) => Object.hasOwn(entry, key) && !Object.hasOwn(EntryKeys.fields, key))
    .map((key) => ({
      path: `events.${i}.event.${oneLine(key, 200)}`,
      message: "is also given beside `event`; write it in one place",
    }))

/** Returns a warning if a test cannot apply the monitor's selector, and otherwise null. */
export const selectorWarning = ({ definition, plugin }: Pick<TestSetting, "definition" | "plugin">): string | null =>
  plugin.testEvents?.miss === undefined
    ? `the selector of monitor "${definition.id}" is not applied, except for its lists; give the plugin ${plugin.name} the function testEvents.miss`
    : null

/** Decodes a test, and refuses one that could not fail. */
export const decodeTest = (input: unknown): Result.Result<MonitorTest, Problems> =>
  Result.flatMap(decodeConfig(MonitorTest, input), (test) => {
    const problems = [...test.events.flatMap(messageProblems), ...test.events.flatMap(repeatedFields)]
    if (test.events.every(({ expect, message }) => (expect ?? message) === undefined))
      problems.push({ path: "events", message: "no entry has the key expect, so the test would show nothing" })
    return problems.length > 0 ? Result.fail(problems) : Result.succeed(test)
  })

/** Runs a test, and returns what the monitor has sent. It fails with problems whose paths are those in the test. */
export const runTest = Effect.fnUntraced(
  function* (setting: TestSetting, test: MonitorTest) {
    const subject = yield* subjectOf(setting, test.lists)
    const timeline = yield* timelineOf(subject, test)
    if (
      setting.definition.gate?.type !== "absence" &&
      timeline.steps.every(({ event, miss }) => (event ?? miss) === null)
    ) {
      const message = "no entry has a field, so only time would pass; write `event: {}` for an event of defaults"
      return yield* Effect.fail<Problems>([{ path: "events", message }])
    }
    const { play, storage } = yield* openPlayer(subject, timeline)
    const sent: Array<TestOutcome> = []
    const problems: Array<Problem> = []
    for (const [i, step] of timeline.steps.entries()) {
      const outcomes = yield* play(step)
      sent.push(...outcomes)
      const message = yield* judge(subject, step, outcomes).pipe(Effect.provideService(Storage, storage), Effect.orDie)
      if (message === null) continue
      problems.push({ path: `events.${i}`, message })
      // With a gate or a failed template, later failures follow from this one.
      const hasState = subject.definition.gate !== null || messageProblemOf(subject.definition) !== null
      if (hasState || problems.length === MAX_FAILURES) break
    }
    return problems.length > 0 ? yield* Effect.fail<Problems>(problems) : sent
  },
  Effect.scoped,
  unobserved,
)
