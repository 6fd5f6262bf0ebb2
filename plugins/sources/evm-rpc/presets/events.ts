import type { AbiEvent } from "viem"
import { parseAbiItem, toEventSelector, toEventSignature } from "viem/utils"
import type { Inspected } from "../inspection/inspect.ts"
import { holdsHash } from "../wire/code.ts"

/* Chooses the events to watch. Each is given as signatures without `event`, one for each known way of indexing it. */

const parse = (form: string): AbiEvent => parseAbiItem(`event ${form}`) as AbiEvent

const indexedIn = ({ inputs }: AbiEvent): number => inputs.filter(({ indexed }) => indexed).length

const declarations = ({ facts }: Inspected, event: AbiEvent): ReadonlyArray<AbiEvent> => {
  const wanted = toEventSignature(event)
  return facts.abi.flatMap(({ item, signature }) =>
    item.type === "event" && !item.anonymous && signature === wanted ? [item] : [],
  )
}

/** Whether its ABI has one of these. Bytecode is no such proof: a factory's holds the events of what it creates. */
export const declares = (subject: Inspected, forms: ReadonlyArray<string>): boolean =>
  forms.some((form) => declarations(subject, parse(form)).length > 0)

/** Whether its ABI or its bytecode has one of these. */
export const mayEmit = (subject: Inspected, forms: ReadonlyArray<string>): boolean =>
  declares(subject, forms) ||
  forms.some((form) => subject.facts.codes.some((code) => holdsHash(code, toEventSelector(parse(form)))))

/** Indexes a form as the ABI does. Its names stay, because predicates and messages use them. */
const indexedAs = (form: string, { inputs }: AbiEvent): string => {
  const start = form.indexOf("(") + 1
  const parameters = form
    .slice(start, -1)
    .split(", ")
    .map((parameter, i) => parameter.replace(/ (?:indexed )?/, inputs[i]?.indexed ? " indexed " : " "))
  return `${form.slice(0, start)}${parameters.join(", ")})`
}

/**
 * The `event` of a selector. Events that the contract lacks would cause a warning, so they are left out, unless an
 * upgrade can add them or none is left.
 */
export const eventsOf = (subject: Inspected, forms: ReadonlyArray<string>): string | ReadonlyArray<string> => {
  const canChange = subject.facts.proxies.some(({ kind }) => kind !== "eip-1167")
  const present = forms.filter((form) => mayEmit(subject, [form]))
  const chosen = canChange || present.length === 0 ? forms : present
  const all = chosen.flatMap((form) => [...declarations(subject, parse(form)).map((one) => indexedAs(form, one)), form])
  // Logs tell forms apart only by their number of topics.
  const distinct = Map.groupBy(all, (form) => `${toEventSignature(parse(form))} ${indexedIn(parse(form))}`)
  const events = Array.from(distinct.values(), ([form]) => `event ${form}`)
  return events.length === 1 ? events[0]! : events
}

/** A form, and the same without `indexed`, as older contracts have it. */
export const orUnindexed = (form: string): ReadonlyArray<string> => [form, form.replaceAll(" indexed", "")]

export const eventSelector = (subject: Inspected, forms: ReadonlyArray<string>) => ({
  kind: "event",
  address: subject.address,
  event: eventsOf(subject, forms),
})

export const FORMS_COMMENT =
  "Contracts differ in which arguments they index, so an event may be listed in several forms."
