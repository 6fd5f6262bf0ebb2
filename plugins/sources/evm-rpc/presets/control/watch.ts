import type { JsonObject } from "../../../../../core/plugin/index.ts"
import type { Contract } from "../../inspection/contract.ts"
import { getterAmong } from "../../inspection/powers.ts"
import { changesOf } from "../../standards/index.ts"
import type { ControlPreset, ControlValue } from "../../standards/standard.ts"
import { SILENTLY } from "../../sampling/gap-changes.ts"
import { alarmsOf, FORMS_COMMENT, mayEmit, nameOf } from "../events.ts"
import { DEFAULT_SENTENCE, type Draft } from "../preset.ts"

/*
 * Watches a change by its events and by its effect. Events come at once, and show what is undone between two samples.
 * Samples show what an attacker does not log.
 */

/** A value that must not change unnoticed. */
export interface Guarded {
  readonly read: JsonObject
  /** The events that usually announce its change. */
  readonly forms?: ReadonlyArray<string>
  /** Expressions that follow the read's path, if it cannot be compared as a whole. */
  readonly parts?: ReadonlyArray<string>
}

export const getter = (address: string, name: string, type: string): JsonObject => ({
  address,
  function: `function ${name}() view returns (${type})`,
})

export const slotOf = (storage: string, slot: string): JsonObject => ({ storage, slot, type: "address" })

/**
 * Returns the event signatures that the contract may emit. Rare ones would only lengthen the monitors of all proxies.
 */
export const ifPresent = (subject: Contract, forms: ReadonlyArray<string>): ReadonlyArray<string> =>
  forms.filter((form) => mayEmit(subject, [form]))

const readOf = ({ address, facts }: Contract, { from, unit }: ControlValue): JsonObject => {
  if (typeof from === "string") return slotOf(address, from)
  const { signature, returns, args } = getterAmong(from, facts.answers)
  return {
    address,
    function: `function ${signature} view returns (${returns})`,
    ...(args.length > 0 && { args }),
    ...(unit && { unit }),
  }
}

/** Returns the values and the further events that a contract's standards, or those of `kinds`, declare for a preset. */
export const declaredFor = (preset: ControlPreset, subject: Contract, kinds = subject.facts.kinds) => {
  const values: Record<string, Guarded> = {}
  const forms: Array<string> = []
  for (const { value, events } of changesOf({ kinds }, preset)) {
    const own = Object.keys(events)
    if (value === undefined) forms.push(...own)
    // An upgrade can add the value, so the newest form of its event stays.
    else if (value.isOptional && !mayEmit(subject, own)) forms.push(own[0]!)
    else values[value.name] = { read: readOf(subject, value), forms: own }
  }
  return { values, forms }
}

/**
 * The part of a selector that all monitors of guarded values share. With it, an alarm comes within a minute, and names
 * its sender.
 */
export const SAMPLED = { kind: "state", every: "30s", include: ["transaction"] } as const

export const critical = (title: string) => ({ title, severity: "critical", message: DEFAULT_SENTENCE }) as const

/**
 * Writes the condition that a guarded value has changed. A getter that stops or begins to answer has changed too. Other
 * reads lack a value only before the edit that adds them.
 */
export const changed = (name: string, { read, parts = [""] }: Guarded): string => {
  const now = `reads.${name}`
  const before = `previous.reads.${name}`
  const differs = parts.map((part) => `${now}${part} != ${before}${part}`).join(" || ")
  return "function" in read
    ? `(has(${now}) && has(${before}) ? ${differs} : has(previous) && has(${now}) != has(${before}))`
    : `has(${before}) && ${differs}`
}

export const ONLY_READ =
  "No known event tells of this change, so the value is read. A change that is undone between two readings is missed."

export const ALSO_READ =
  "An attacker need not log an event, so the values are read too. Changes that are announced are left to the monitor of the events; if you remove that, remove announced from the predicate."

/** Makes a read of the block before an event. It is optional, because an alarm must not depend on old state. */
const readBefore = (read: JsonObject): JsonObject => ({ ...read, blocks_ago: 1, optional: true })

const EXISTED = "!has(reads.code_before) || reads.code_before > 0"

interface Watch {
  readonly title: string
  /** The signatures of the events to watch, besides those of the values. */
  readonly forms?: ReadonlyArray<string>
  readonly values: Readonly<Record<string, Guarded>>
  /**
   * Keys for the draft of the monitor of events. With an `address`, that monitor is written whatever the subject's code
   * holds.
   */
  readonly logged?: Partial<Draft>
  /** A read whose old value goes into the sentence of an event. */
  readonly before?: JsonObject
  /** The message of the monitor of values. */
  readonly message?: string
}

export const watch = (
  subject: Contract,
  { title, forms = [], values, logged, before, message = DEFAULT_SENTENCE }: Watch,
): ReadonlyArray<Draft> => {
  const guarded = Object.entries(values)
  const event = alarmsOf(subject, [...guarded.flatMap(([, value]) => value.forms ?? []), ...forms])
  const ofEvents: Draft = {
    ...critical(title),
    ...logged,
    selector: {
      kind: "event",
      address: subject.address,
      event,
      include: ["transaction"],
      ...logged?.selector,
      reads: { code_before: readBefore({ code: "$address" }), ...(before && { before: readBefore(before) }) },
    },
    predicate: logged?.predicate === undefined ? EXISTED : `(${logged.predicate}) && (${EXISTED})`,
    comments: {
      selector: FORMS_COMMENT,
      predicate: "What a contract logs in the block of its deployment is no change.",
      ...logged?.comments,
    },
  }
  if (guarded.length === 0) return [ofEvents]
  const logs =
    event.length > 0 && (mayEmit(subject, event) || subject.facts.unexplained || "address" in (logged?.selector ?? {}))
  const reads = guarded.map(([name, value]) => {
    const announced_by = logs ? event.filter((one) => value.forms?.map(nameOf).includes(nameOf(one))) : []
    return announced_by.length === 0
      ? { name, read: value.read, test: changed(name, value) }
      : { name, read: { ...value.read, announced_by }, test: `${changed(name, value)} && !announced.${name}.complete` }
  })
  const ofValues: Draft = {
    ...critical(title),
    selector: { ...SAMPLED, reads: Object.fromEntries(reads.map(({ name, read }) => [name, read])) },
    predicate: reads.map(({ test }) => test).join("\n|| "),
    message,
    comments: { selector: logs ? ALSO_READ : ONLY_READ },
  }
  const predicateAlone = guarded.map(([name, value]) => changed(name, value)).join("\n|| ")
  return logs ? [ofEvents, { ...ofValues, predicateAlone, variant: SILENTLY }] : [ofValues]
}

/** A message that first says what it means if the read `implementation` has changed. */
export const CODE_REPLACED = `{% if event.reads.implementation != event.previous.reads.implementation %}Its code was replaced: {% endif %}${DEFAULT_SENTENCE}`
