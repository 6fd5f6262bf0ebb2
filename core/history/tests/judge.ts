/* Compares what a step gave with what its entry expects, and says why they differ in the words of `explain`. */
import { Effect } from "effect"
import { oneLine } from "../../base/defang.ts"
import { messageProblemOf } from "../../flow/message/messages.ts"
import type { StorageError } from "../../storage/error.ts"
import type { Storage } from "../../storage/storage.ts"
import { comparisonsText, type Evaluated, evaluate, explainEvent, isMiss } from "../explain/event.ts"
import { reasonText, sentences } from "../explain/explanation.ts"
import { explainSilence } from "../explain/gates.ts"
import type { Explained, History } from "../explain/history.ts"
import type { TestOutcome } from "./play.ts"
import type { Step } from "./steps.ts"
import type { TestSubject } from "./subject.ts"

/** The history of a test, in which the monitor has seen every event and no row is pruned. */
const COMPLETE: History = {
  matches: [],
  unseenAt: () => null,
  skipped: null,
  mayLack: { matches: false, deliveries: false, gateRows: false },
}

const SHOWN_OUTCOMES = 3

export const explainedOf = ({ definition, active }: Pick<TestSubject, "definition" | "active">): Explained => ({
  definition,
  compiled: active.compiled,
  sinks: [],
  sinkTrouble: () => null,
  journalDepth: Infinity,
})

const alertOf = ({ matches }: TestOutcome) => matches[0]!.alert?.id

/** Drops the firing outcome of each alert that the same step resolves, so that the step counts as resolved. */
const latestOf = (outcomes: ReadonlyArray<TestOutcome>): ReadonlyArray<TestOutcome> => {
  const resolved = new Set(outcomes.filter(({ message }) => message.status === "resolved").map(alertOf))
  return outcomes.filter((one) => one.message.status !== "firing" || !resolved.has(alertOf(one)))
}

const whyNone = Effect.fnUntraced(function* (
  monitor: Explained,
  { miss, upTo, entry }: Step,
  evaluated: Evaluated | null,
) {
  const type = monitor.definition.gate?.type
  if (miss !== null) return `The selector does not select it: ${reasonText(miss)}.`
  if (evaluated === null) {
    if (type !== "absence")
      return "It has no fields, so it only lets time pass; write `event: {}` for an event of defaults."
    const silence = yield* explainSilence(monitor, COMPLETE, upTo.primary)
    return (
      silence?.text ?? "The absence gate has no key that has waited for longer than its window and is not firing yet."
    )
  }
  const { text } = yield* explainEvent(monitor, COMPLETE, evaluated)
  if (entry.expect !== "resolved" || type !== "edge" || !isMiss(evaluated)) return text
  const isResolution = evaluated.report.observations.length > 0
  return sentences(text, isResolution ? "But the gate has no firing alert for it." : "But so is the gate's `resolves`.")
})

const whySome = (monitor: Explained, evaluated: Evaluated | null, outcomes: ReadonlyArray<TestOutcome>): string =>
  sentences(
    ...outcomes.slice(0, SHOWN_OUTCOMES).map(({ message }) => `The message is "${message.text}".`),
    evaluated !== null &&
      monitor.compiled.predicate !== null &&
      `In the predicate, ${comparisonsText(monitor, evaluated)}.`,
  )

/** Why a step fails its test; null if it passes. An error of the monitor fails it whatever it expects. */
export const judge = Effect.fnUntraced(function* (
  subject: TestSubject,
  step: Step,
  all: ReadonlyArray<TestOutcome>,
): Effect.fn.Return<string | null, StorageError, Storage> {
  const monitor = explainedOf(subject)
  const evaluated = step.event && evaluate(monitor, step.event)
  if (typeof evaluated === "string") return `the event does not fit its selector: ${evaluated}`
  if (evaluated?.report.failures.length)
    return `the monitor fails on this event. ${(yield* explainEvent(monitor, COMPLETE, evaluated)).text}`
  const error = messageProblemOf(subject.definition) ?? monitor.compiled.findings.problems("warning")[0]
  if (error !== undefined) return `the monitor fails on this event: ${error}`

  const { expect, message } = step.entry
  if (step.miss !== null && (expect ?? message) === undefined)
    return `it has no effect. ${yield* whyNone(monitor, step, evaluated)} Correct it, or write \`expect: none\`.`
  const outcomes = latestOf(all)
  const statuses = new Set(outcomes.map((one) => one.message.status))
  const got = [...statuses].join(" and ") || "none"
  if (expect === undefined ? message !== undefined && got === "none" : expect !== got) {
    return sentences(
      `expected ${expect ?? "a message"}, but got ${got}.`,
      got === "none" ? yield* whyNone(monitor, step, evaluated) : whySome(monitor, evaluated, outcomes),
      statuses.size > 1 && "Give the alert that fires an entry of its own, with only `at` and `expect`.",
    )
  }
  const part = oneLine(String(message))
  if (message === undefined || outcomes.some((one) => oneLine(one.message.text).includes(part))) return null
  return `expected a message that contains "${part}", but got "${outcomes[0]!.message.text}".`
})
