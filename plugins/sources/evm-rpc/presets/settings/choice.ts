/* Chooses the events and getters that `setting-changed` watches, from the rule, the inspection and the user's values. */
import { Predicate } from "effect"
import type { AbiEvent } from "viem"
import { firstFew, type JsonObject, oneLine } from "../../../../../core/plugin/index.ts"
import type { Values } from "../../../../shared/preset-values.ts"
import type { Inspected } from "../../inspection/inspect.ts"
import { isSetterOf, type Likeness, likenessOf, likenessOfGetter } from "../../inspection/settings/rule.ts"
import { type Getter, gettersOf } from "../../inspection/settings/settings.ts"
import type { QueueName } from "../../selectors/queue.ts"
import { MAX_SIGNATURE } from "../../selectors/signatures.ts"
import { QUEUE_TERMS } from "../../standards/index.ts"
import { proxyUpgraded } from "../control/code.ts"
import { delayChanged, ownerChanged, roleChanged } from "../control/owners.ts"
import { paused } from "../control/paused.ts"
import { controllerReplaced } from "../control/pointers.ts"
import { declaredEvents, formOf, nameOf, signatureOf } from "../events.ts"
import { proposalCreated, timelockScheduled } from "../governance.ts"

interface Setting {
  readonly name: string
  readonly likeness: Exclude<Likeness, "traffic">
  /** Whether the user wants a page for its change. */
  readonly pages: boolean
}

export interface SettingEvent extends Setting {
  readonly item: AbiEvent
  /** The event as a selector takes it. */
  readonly form: string
  /** Whether another preset reports it too. */
  readonly isDoubled: boolean
}

export type SettingGetter = Setting & Getter

export interface Choice {
  readonly events: ReadonlyArray<SettingEvent>
  readonly getters: ReadonlyArray<SettingGetter>
  /**
   * The events that other presets report, and those that the user has left out. A getter's change that one of them
   * announces is not reported either.
   */
  readonly dealtWith: ReadonlyArray<Pick<SettingEvent, "item" | "form">>
}

const OTHER_PRESETS = [
  ownerChanged,
  roleChanged,
  proxyUpgraded,
  paused,
  delayChanged,
  timelockScheduled,
  proposalCreated,
  controllerReplaced,
]

const MAX_NAMES_SHOWN = 60

/** The signatures of the events that other presets watch at an address, and the names of the getters that they read. */
const watchedByOthers = (subject: Inspected) => {
  const selectors = OTHER_PRESETS.filter((preset) => preset.misfit(subject, {}) === null).flatMap((preset) => {
    const drafts = preset.generate(subject, {}, {})
    return "problems" in drafts ? [] : drafts.map(({ selector }) => selector)
  })
  const isOwn = ({ address }: JsonObject) => [address].flat().includes(subject.address)
  const forms = selectors.filter(isOwn).flatMap(({ event }) => [event].flat().filter(Predicate.isString))
  const getters = selectors
    .flatMap(({ kind, reads }) => (kind === "state" ? Object.values((reads ?? {}) as Record<string, JsonObject>) : []))
    .filter(isOwn)
    .flatMap((read) => /^function (\w+)\(\)/.exec(String(read["function"]))?.[1] ?? [])
  const queues = new Set(
    selectors.flatMap(({ each }) => (each as { readonly queue?: QueueName } | undefined)?.queue ?? []),
  )
  const steps = new Set(
    QUEUE_TERMS.flatMap((queue) => (queues.has(queue.name) ? [nameOf(queue.added), ...queue.steps] : [])),
  )
  const ofQueues = declaredEvents(subject.facts).flatMap(({ item, signature }) =>
    steps.has(item.name) ? signature : [],
  )
  return { signatures: new Set([...forms.map(signatureOf), ...ofQueues]), getters }
}

/** Reads a parameter that lists names. A signature or a getter with its brackets counts as its name. */
const readNames = (values: Values, parameter: string, existing: ReadonlySet<string>): ReadonlySet<string> => {
  const names = new Set((values.text(parameter) ?? "").replaceAll(/\([^()]*\)/g, "").match(/[^\s,;"'[\]]+/g))
  const unknown = [...names.difference(existing)]
  if (unknown.length > 0) {
    const known =
      existing.size === 0
        ? "no ABI with events or getters was found for it, so give one"
        : `it has ${firstFew([...existing].toSorted(), MAX_NAMES_SHOWN)}`
    const wrong = firstFew(unknown, 3, (name) => `'${oneLine(name, 60)}'`)
    values.problems.push({ path: parameter, message: `this contract has no event or getter ${wrong}; ${known}` })
  }
  return names
}

const RANKS: ReadonlyArray<Likeness> = ["clear", "likely", "doubtful"]

const clearFirst = (a: Setting, b: Setting): number => RANKS.indexOf(a.likeness) - RANKS.indexOf(b.likeness)

/**
 * Chooses the events and getters that `setting-changed` reports. Both lists begin with the clearest settings. A wrong
 * name among the values is added to their `problems`.
 */
export const chooseSettings = (subject: Inspected, values: Values): Choice => {
  const { getters: changeable = [], traffic = {}, restricted = [] } = subject.facts.settings ?? {}
  const others = watchedByOthers(subject)
  const events = declaredEvents(subject.facts)
    .filter(({ item }) => /^[A-Za-z_]\w{0,99}$/.test(item.name))
    .map(({ item, signature }) => ({ name: item.name, item, signature, form: `event ${formOf(item)}` }))
    .filter(({ form }) => form.length <= MAX_SIGNATURE)
    .map((event) => ({ ...event, isDoubled: others.signatures.has(event.signature) }))
  const getters = gettersOf(subject)
  const existing = new Set([...events, ...getters].map(({ name }) => name))
  const [also, ignored, paging] = ["also", "ignore", "page"].map((parameter) => readNames(values, parameter, existing))
  const wanted = also!.union(paging!)
  const both = [...wanted.intersection(ignored!)]
  if (both.length > 0)
    values.problems.push({
      path: "ignore",
      message: `has ${firstFew(both, 3, (name) => oneLine(name, 60))}, which "also" or "page" has too; list each name once`,
    })

  const isElsewhere = ({ item, isDoubled }: (typeof events)[number]) =>
    isDoubled || others.getters.some((getter) => isSetterOf(getter, item))
  const choose = <A extends { readonly name: string }>(all: ReadonlyArray<A>, usual: (one: A) => Likeness) =>
    all
      .flatMap((one) => {
        const likeness = wanted.has(one.name) ? "clear" : usual(one)
        return likeness === "traffic" || ignored!.has(one.name)
          ? []
          : [{ ...one, likeness, pages: paging!.has(one.name) }]
      })
      .toSorted(clearFirst)
  const chosenGetters = choose(getters, ({ name }) =>
    changeable.includes(name) && !others.getters.includes(name) ? likenessOfGetter(name) : "traffic",
  )
  return {
    events: choose(events, (event) => {
      if (isElsewhere(event) || Object.hasOwn(traffic, event.name)) return "traffic"
      const likeness = restricted.includes(event.name) ? "clear" : likenessOf(event.item)
      const setsGetter = chosenGetters.some(({ name }) => isSetterOf(name, event.item))
      return setsGetter && likeness !== "clear" ? "likely" : likeness
    }),
    getters: chosenGetters,
    dealtWith: events.filter(({ name, isDoubled }) => ignored!.has(name) || (isDoubled && !wanted.has(name))),
  }
}
