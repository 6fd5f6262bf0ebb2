import { Result } from "effect"
import type { AbiEvent, AbiParameter } from "viem"
import { keccak256, parseAbiItem, toEventSelector, toEventSignature, toHex } from "viem/utils"
import { firstFew, type JsonObject, oncePerObject } from "../../../../core/plugin/index.ts"
import type { Contract } from "../inspection/contract.ts"
import { holdsHash, lackingHashes } from "../wire/code.ts"

/* Chooses the events to watch. Each is given as signatures, one for each known way of indexing it. */

const parse = (form: string): AbiEvent => parseAbiItem(form.replace(/^(?:event )?/, "event ")) as AbiEvent

export const nameOf = (form: string): string => parse(form).name

export const signatureOf = (form: string): string => toEventSignature(parse(form))

const indexedIn = ({ inputs }: AbiEvent): number => inputs.filter(({ indexed }) => indexed).length

/**
 * The events of a contract's ABI that it can emit. An ABI also declares the inherited events whose code the compiler has
 * dropped as unreachable, such as `RoleAdminChanged` in OpenZeppelin 5's timelock. A monitor of one would have a warning.
 */
export const declaredEvents = oncePerObject(({ abi, codes: [own] }: Contract["facts"]) => {
  const events = abi.flatMap(({ item, signature }) =>
    item.type === "event" && !item.anonymous ? [{ item, signature, topic: keccak256(toHex(signature)) }] : [],
  )
  if (own === undefined || events.length === 0) return events
  const dropped = lackingHashes(`0x${own.toString("hex")}`, new Set(events.map(({ topic }) => topic)))
  return events.filter(({ topic }) => !dropped.has(topic))
})

const declarations = ({ facts }: Contract, event: AbiEvent): ReadonlyArray<AbiEvent> => {
  const wanted = toEventSignature(event)
  return declaredEvents(facts).flatMap(({ item, signature }) => (signature === wanted ? [item] : []))
}

/**
 * Whether a contract's ABI declares one of these events. Bytecode is no such proof: a factory's holds the events of
 * what it creates.
 */
export const declares = (subject: Contract, forms: ReadonlyArray<string>): boolean =>
  forms.some((form) => declarations(subject, parse(form)).length > 0)

/** Whether a contract's ABI or its bytecode has one of these events. */
export const mayEmit = (subject: Contract, forms: ReadonlyArray<string>): boolean =>
  declares(subject, forms) ||
  forms.some((form) => subject.facts.codes.some((code) => holdsHash(code, toEventSelector(parse(form)))))

/**
 * Marks the arguments of an event's signature as `indexed` where the ABI does. Their names stay, because predicates and
 * messages use them.
 */
const indexedAs = (form: string, { inputs }: AbiEvent): string => {
  const start = form.indexOf("(") + 1
  const parameters = form
    .slice(start, -1)
    .split(", ")
    .map((parameter, i) => parameter.replace(/ (?:indexed )?/, inputs[i]?.indexed ? " indexed " : " "))
  return `${form.slice(0, start)}${parameters.join(", ")})`
}

const written = (
  parameters: ReadonlyArray<AbiParameter & { readonly indexed?: boolean | undefined }>,
  withNames: boolean,
): string =>
  parameters
    .map((one) => {
      const type =
        "components" in one ? `(${written(one.components, withNames)})${one.type.slice("tuple".length)}` : one.type
      return [type, one.indexed && "indexed", withNames && one.name?.match(/^\w+$/)?.[0]].filter(Boolean).join(" ")
    })
    .join(", ")

/**
 * Writes an ABI's event as a signature. It leaves out the parameters' names if they do not parse, as those of a JSON
 * ABI may not.
 */
export const formOf = ({ name, inputs }: AbiEvent): string => {
  const form = `${name}(${written(inputs, true)})`
  return Result.isSuccess(Result.try(() => parse(form))) ? form : `${name}(${written(inputs, false)})`
}

/** The ABI's events that have the name of a form but other types, where the contract has no form of that name. */
const namesakes = (subject: Contract, forms: ReadonlyArray<string>) =>
  [...Map.groupBy(forms, nameOf)].flatMap(([name, own]) =>
    mayEmit(subject, own)
      ? []
      : declaredEvents(subject.facts).flatMap(({ item }) =>
          item.name === name ? [{ event: item, usual: parse(own[0]!) }] : [],
        ),
  )

const familyOf = ({ type }: AbiParameter): string => type.replace(/^uint\d+/, "uint")

/**
 * Writes an ABI's event with the argument names of the usual event of that name. The result is empty unless it begins
 * with the usual arguments, and no later one could be taken for them.
 */
const fitted = (event: AbiEvent, { inputs: usual }: AbiEvent): ReadonlyArray<string> => {
  const ours = usual.map(familyOf)
  const theirs = event.inputs.map(familyOf)
  if (ours.some((type, i) => type !== theirs[i]) || theirs.slice(ours.length).some((type) => ours.includes(type)))
    return []
  return [formOf({ ...event, inputs: event.inputs.map((one, i) => ({ ...one, name: usual[i]?.name ?? `arg${i}` })) })]
}

/**
 * Chooses which of these events a selector lists. Those that the contract lacks would cause a warning, so they are left
 * out, unless an upgrade or a Safe's delegate call can add them, or none is left.
 */
const choose = (
  subject: Contract,
  forms: ReadonlyArray<string>,
  ofAbi: ReadonlyArray<string>,
): ReadonlyArray<string> => {
  const { kinds, proxies } = subject.facts
  const canChange = kinds.includes("safe") || proxies.some(({ kind }) => kind !== "eip-1167")
  const present = forms.filter((form) => mayEmit(subject, [form]))
  const chosen = canChange || present.length + ofAbi.length === 0 ? forms : present
  const all = chosen.flatMap((form) => [...declarations(subject, parse(form)).map((one) => indexedAs(form, one)), form])
  // Logs tell forms apart only by their number of topics.
  const distinct = Map.groupBy([...all, ...ofAbi], (form) => `${signatureOf(form)} ${indexedIn(parse(form))}`)
  return Array.from(distinct.values(), ([form]) => `event ${form}`)
}

/** The `event` of a selector whose monitor reads the arguments. */
export const eventsOf = (subject: Contract, forms: ReadonlyArray<string>): string | ReadonlyArray<string> => {
  const events = choose(
    subject,
    forms,
    namesakes(subject, forms).flatMap(({ event, usual }) => fitted(event, usual)),
  )
  return events.length === 1 ? events[0]! : events
}

/**
 * Chooses the events of a selector whose monitor alarms whatever their arguments are. So it also takes the ABI's events
 * of the same name with other types.
 */
export const alarmsOf = (subject: Contract, forms: ReadonlyArray<string>): ReadonlyArray<string> =>
  choose(
    subject,
    forms,
    namesakes(subject, forms).map(({ event }) => formOf(event)),
  )

/**
 * Returns a sentence that says so if a selector waits only for events that no code of its contract has; otherwise
 * undefined.
 */
export const lackOf = (subject: Contract, { kind, address, event }: JsonObject): string | undefined => {
  if (kind !== "event" || address !== subject.address) return undefined
  const forms = [event].flat().filter((one) => typeof one === "string")
  if (forms.length === 0 || mayEmit(subject, forms)) return undefined
  return `no code that was found for ${address} has the event ${firstFew([...new Set(forms.map(signatureOf))], 3)}`
}

export const eventSelector = (subject: Contract, forms: ReadonlyArray<string>) => ({
  kind: "event",
  address: subject.address,
  event: eventsOf(subject, forms),
})

export const alarmSelector = (subject: Contract, forms: ReadonlyArray<string>) => ({
  kind: "event",
  address: subject.address,
  event: alarmsOf(subject, forms),
})

export const FORMS_COMMENT =
  "Contracts differ in which arguments they index, so an event may be listed in several forms."
