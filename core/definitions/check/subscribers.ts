/* The actions and function sinks of this program that name a monitor in their `on`. */
import { Predicate, Result, type Schema } from "effect"
import type { Action } from "../../actions/define/action.ts"
import { absenceFields } from "../../model/event-schema.ts"
import { firstProblems, problemsText, under } from "../../model/problem.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { SourcePlugin } from "../../plugin/contract/source.ts"
import type { TypedMonitor } from "../../plugin/typed-monitor.ts"
import { readSelector } from "../compile/monitor.ts"
import { misfitsOf } from "./schema-fit.ts"

export interface MonitorSubscriber {
  /** How messages name the subscriber, such as `action "credit"`. */
  readonly name: string
  /** The sink through which it gets the matches. */
  readonly sink: string
  /** The action, unless the subscriber is a function sink. */
  readonly action?: Pick<Action, "name" | "on" | "standing" | "confirmations" | "omitsConfirmations">
  readonly monitor: string
  readonly schema: Schema.Top
  /** The typed monitor in its `on`. It is absent if the schema is written by hand. */
  readonly definition?: TypedMonitor | undefined
}

/** The subscribers, by the id of their monitor. */
export type MonitorSubscribers = ReadonlyMap<string, ReadonlyArray<MonitorSubscriber>>

/** Adds to a monitor's definition the sinks of those that have it as a typed monitor in `on`. */
export const withSubscribedSinks = (subscribers: MonitorSubscribers, input: unknown): unknown => {
  if (!Predicate.isObject(input)) return input
  const { id, sinks = [] } = input
  if (typeof id !== "string" || !Array.isArray(sinks)) return input
  const missing = (subscribers.get(id) ?? []).filter(({ definition, sink }) => definition && !sinks.includes(sink))
  return missing.length === 0 ? input : { ...input, sinks: [...sinks, ...new Set(missing.map(({ sink }) => sink))] }
}

/** Says which of its subscribers cannot read a monitor's matches, or have a typed monitor and do not get them. */
export const subscriberProblems = (
  subscribers: ReadonlyArray<MonitorSubscriber>,
  plugin: SourcePlugin,
  { selector, gate, sinks }: MonitorDefinition,
): ReadonlyArray<string> => {
  const fields = Result.getOrUndefined(readSelector(plugin, selector))?.shape.fields
  if (fields === undefined) return []
  const isAbsence = gate?.type === "absence"
  return subscribers.flatMap(({ name, sink, schema, definition }) => {
    const isTyped = definition !== undefined
    if (isTyped && !sinks?.includes(sink)) return [`${name} gets none of its matches; add "${sink}" to its sinks`]
    const events = [...(isAbsence ? [absenceFields(fields)] : []), ...(isAbsence && isTyped ? [] : [fields])]
    const misfits = firstProblems(under("event", misfitsOf(schema, events, isTyped)))
    if (misfits.length === 0) return []
    const remedy = isTyped ? "make the monitor and the one in `on` agree" : "correct the schema or the selector"
    return [`its events never fit the schema of ${name}: ${problemsText(misfits)}; ${remedy}`]
  })
}
