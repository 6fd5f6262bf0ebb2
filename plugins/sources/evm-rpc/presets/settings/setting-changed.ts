/* The preset that reports changes of a contract's own settings, by the events and address getters of its ABI. */
import { inWords, type PresetParameter } from "../../../../../core/plugin/index.ts"
import { evmAddress } from "../../../../shared/evm-address.ts"
import { Values } from "../../../../shared/preset-values.ts"
import type { Inspected } from "../../inspection/inspect.ts"
import { isGeneric, isImpersonal, isSetterOf, mentions, resembles } from "../../inspection/settings/rule.ts"
import { mayHaveSettings } from "../../inspection/settings/settings.ts"
import { SILENTLY } from "../../sampling/gap-changes.ts"
import { ZERO_ADDRESS } from "../../wire/values.ts"
import { OTHER_SETTINGS } from "../../wording/settings.ts"
import { getter, SAMPLED } from "../control/watch.ts"
import { DEFAULT_SENTENCE, type Draft, labelOf, preset } from "../preset.ts"
import { type Choice, chooseSettings, type SettingEvent, type SettingGetter } from "./choice.ts"
import { controllerNumber, digitsOf, empoweredBy, GATE_COMMENT, MUTING, mutingGate, SENDER_NONCE } from "./muting.ts"

/** The characters of a gate's key that the tests of its settings may take. The rest is for the addresses of controllers. */
const TESTS_LENGTH = 2_000

/** Splits settings among as few monitors as the limit on an expression's length allows. Most contracts need one. */
const inGroups = <A>(all: ReadonlyArray<A>, testOf: (one: A) => string): ReadonlyArray<ReadonlyArray<A>> => {
  const groups: Array<Array<A>> = []
  let length = Infinity
  for (const one of all) {
    const own = digitsOf([testOf(one), ""]).length
    if (length + own > TESTS_LENGTH) {
      groups.push([])
      length = 0
    }
    groups.at(-1)!.push(one)
    length += own
  }
  return groups
}

type Group = ReadonlyArray<SettingEvent | SettingGetter>

/** What the monitors of events and of getters have in common. */
const draftOf = (subject: Inspected, group: Group, index: number, kind?: string) => {
  const { pages } = group[0]!
  return {
    variant: [pages && "critical", index > 0 && index + 1, kind].filter(Boolean).join("-"),
    title: `Setting of ${labelOf(subject)} changed`,
    severity: pages ? "critical" : "warning",
    message: pages ? DEFAULT_SENTENCE : `${DEFAULT_SENTENCE}. ${MUTING}`,
    upkeep: { covers: [...new Set(group.map(({ name }) => `the setting ${name}`))] },
  } as const
}

const gateOf = (subject: Inspected, group: Group, digits: string, counter: string) =>
  mutingGate({
    changed: digits,
    clear: group.filter(({ likeness }) => likeness === "clear").length,
    pages: group[0]!.pages,
    counter,
    controller: controllerNumber(subject, empoweredBy(subject)),
  })

const isLogged = ({ name }: SettingEvent): string => `'${name}' in s`

const LOGGED = `has(logs.${OTHER_SETTINGS}) ? [name] + logs.${OTHER_SETTINGS}.map(l, l.name) : [name]`

const isNoneOf = (events: ReadonlyArray<SettingEvent>): string =>
  `!(name in [${events.map(({ name }) => `'${name}'`).join(", ")}])`

/** Writes the test that an event needs no numbered controller: it is not doubtful, or is impersonal and comes from one of the empowered. */
const passing = (subject: Inspected, doubtful: ReadonlyArray<SettingEvent>): string => {
  const empowered = empoweredBy(subject).map((address) => `'${evmAddress.format(address)}'`)
  const { impersonal, personal } = Object.groupBy(doubtful, ({ item }) =>
    isImpersonal(item) ? "impersonal" : "personal",
  )
  if (empowered.length === 0 || impersonal === undefined) return isNoneOf(doubtful)
  const isEmpowered = `has(transaction.to) && [transaction.from, transaction.to].exists(a, a in [${empowered.join(", ")}])`
  return `${personal ? `${isNoneOf(personal)}\n&& ` : ""}(${isNoneOf(impersonal)}\n|| ${isEmpowered})`
}

const eventMonitors = (subject: Inspected, events: ReadonlyArray<SettingEvent>): ReadonlyArray<Draft> => {
  const controller = controllerNumber(subject)
  const watched = events.filter(({ likeness }) => likeness !== "doubtful" || controller !== null)
  return inGroups(watched, isLogged).map((group, index) => {
    const { address } = subject
    const event = group.map(({ form }) => form)
    const doubtful = group.filter(({ likeness }) => likeness === "doubtful")
    const digits = `[${LOGGED}]\n.map(s, ${digitsOf(group.map(isLogged))})`
    const doubled = new Set(group.flatMap(({ name, isDoubled }) => (isDoubled ? name : [])))
    return {
      ...draftOf(subject, group, index),
      ...(doubled.size > 0 && {
        caution: `another preset reports ${inWords(doubled)} too, unless you have switched it off; to get one message instead of two, shorten "${group[0]!.pages ? "page" : "also"}" of setting-changed`,
      }),
      selector: {
        kind: "event",
        address,
        event,
        include: ["transaction"],
        logs: { [OTHER_SETTINGS]: { address, event, optional: true } },
      },
      ...(doubtful.length > 0 && { predicate: `${passing(subject, doubtful)}\n|| ${controller} > 0` }),
      gate: gateOf(subject, group, digits, SENDER_NONCE),
      comments: {
        selector: "The list in logs has the other changes of the same transaction, so that one message tells them all.",
        ...(doubtful.length > 0 && {
          predicate: "Events that are not named like a setting count only if a controller causes them.",
        }),
        gate: GATE_COMMENT,
      },
    }
  })
}

/**
 * Chooses the reported events that can announce a getter's change. The list is as narrow as the names allow, because only
 * the last of them between two samples counts, and because an unrelated event with the same address must hide nothing.
 */
const announcersOf = ({ name, type, pages }: SettingGetter, { events, getters, dealtWith }: Choice) => {
  const own = events.filter((event) => event.likeness !== "doubtful" && (event.pages || !pages))
  const reported = [...own, ...(pages ? [] : dealtWith)]
  const withValue = reported.filter(({ item }) => item.inputs.some((input) => input.type === type))
  const isUnclaimed = ({ item, likeness }: SettingEvent) =>
    likeness === "clear" && !getters.some((other) => mentions(other.name, item))
  const closest = [
    reported.filter(({ item }) => isSetterOf(name, item)),
    withValue.filter(({ item }) => mentions(name, item)),
    withValue.filter(({ item }) => resembles(name, item)),
    own.filter((event) => withValue.includes(event) && isUnclaimed(event)),
  ].find(({ length }) => length > 0)
  const all = [...new Set([...(closest ?? []), ...withValue.filter(({ item }) => isGeneric(item))])]
  // An event such as `OracleUpdated()` does not log the value, so it announces any.
  return { forms: all.map(({ form }) => form), logsValue: all.every((event) => withValue.includes(event)) }
}

/** The read of a getter, and the test for a change that no reported event has announced. */
const readingOf = (subject: Inspected, setting: SettingGetter, choice: Choice, key: string) => {
  const read = getter(subject.address, setting.name, setting.type)
  const { forms, logsValue } = announcersOf(setting, choice)
  // A nomination ends when it is accepted, which is reported as the change of the role itself.
  const isNomination =
    setting.type === "address" && /^_*(?:get)?(?:pending|nominated|proposed|future)/i.test(setting.name)
  const test = [
    // A getter that stops answering has changed. One without an earlier value has not, because a refresh may have added it.
    `has(previous.reads.${key}) && (!has(reads.${key}) || reads.${key} != previous.reads.${key})`,
    ...(forms.length === 0 ? [] : [logsValue ? `!announced.${key}.complete` : `!has(announced.${key}.name)`]),
    ...(isNomination ? [`has(reads.${key}) && reads.${key} != '${ZERO_ADDRESS}'`] : []),
  ].join(" && ")
  return { setting, key, read: forms.length === 0 ? read : { ...read, announced_by: forms }, test }
}

/** The name of a getter's read. It must begin with a letter, and cannot be a word of the predicates' language. */
const keyOf = (name: string): string => (/^(?:_|(?:in|true|false|null)$)/.test(name) ? `get${name}` : name)

/**
 * Counts the samples. The number of their block would not do: with blocks of two seconds it rises by 15 each time, and so
 * would always meet the same one of five slots.
 */
const SAMPLE_NUMBER = `(block.timestamp / ${Number.parseInt(SAMPLED.every)})`

const getterMonitors = (subject: Inspected, getters: ReadonlyArray<SettingGetter>, choice: Choice) => {
  const readings = getters.map((setting) => readingOf(subject, setting, choice, keyOf(setting.name)))
  return inGroups(readings, ({ test }) => test).map((group, index): Draft => {
    const settings = group.map(({ setting }) => setting)
    const tests = group.map(({ test }) => test)
    return {
      ...draftOf(subject, settings, index, SILENTLY),
      selector: { ...SAMPLED, reads: Object.fromEntries(group.map(({ key, read }) => [key, read])) },
      predicate: tests.join("\n|| "),
      gate: gateOf(subject, settings, `[${digitsOf(tests)}]`, SAMPLE_NUMBER),
      comments: {
        selector:
          "A setting can change without an event, so these getters are read too. A change that an event has announced is left to the monitor of that event.",
        gate: GATE_COMMENT,
      },
    }
  })
}

const generate = (subject: Inspected, values: Values): ReadonlyArray<Draft> => {
  const choice = chooseSettings(subject, values)
  const drafts = [false, true].flatMap((pages) => {
    const isOfLevel = (setting: { readonly pages: boolean }) => setting.pages === pages
    return [
      ...eventMonitors(subject, choice.events.filter(isOfLevel)),
      ...getterMonitors(subject, choice.getters.filter(isOfLevel), choice),
    ]
  })
  if (drafts.length === 0 && values.text("ignore") !== undefined)
    values.refuse("ignore", "leaves no setting to watch; switch the preset off instead, with setting-changed: false")
  return drafts
}

const names = (name: string, description: string): PresetParameter => ({
  name,
  description: `${description}, by their names in the ABI, separated by commas`,
  type: "text",
  many: true,
})

export const settingChanged = preset({
  name: "setting-changed",
  description: "A contract's own setting changes, such as a fee, a limit or an oracle. It needs the contract's ABI.",
  parameters: [
    names("also", "further events and getters to report"),
    names("ignore", "events and getters to leave out"),
    names("page", "events and getters whose change is critical"),
  ],
  // Its gates bound it, and the inspection leaves out single events that are traffic.
  essential: true,
  // A refresh then follows the contract's ABI, controllers and traffic, but no match causes one.
  reveals: "plan",
  misfit: (subject, values) => {
    const { address, facts } = subject
    if (facts.abi.length === 0) return `no ABI was found for ${address}, so its settings are not known`
    const isAsked = values["also"] !== undefined || values["page"] !== undefined
    const fits =
      mayHaveSettings(subject) && facts.settings !== undefined && generate(subject, new Values({})).length > 0
    return fits || isAsked ? null : `the ABI of ${address} shows no setting that other presets do not report`
  },
  generate,
})
