/*
 * Converts the monitors of OpenZeppelin Monitor into seeds. One of theirs can cover several networks and kinds of
 * condition, while one of ours has one network and one selector. For each of their monitors:
 *
 * 1. Look up its networks and triggers among those that were imported.
 * 2. Split its conditions into parts, and check the selector and predicate of each part.
 * 3. Write a seed for each network and part, with the title and message of the first destination.
 *
 * For example, a monitor with 2 networks and 2 parts becomes 4 seeds. If it also has a filter script, which cannot be
 * translated, all 4 are disabled and a note says why, because they would alert on other transactions than before.
 */
import { basename } from "node:path"
import { oneLine, shortened } from "../../../../../core/base/for-server.ts"
import { monitorProblems } from "../../../../../core/services/for-server.ts"
import { problemsText } from "../../../../../core/model/for-server.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { celOf } from "./cel.ts"
import { AnyMonitor, Monitor } from "./format.ts"
import { idOf } from "./names.ts"
import type { Output } from "./output.ts"
import type { Source } from "./read.ts"
import {
  contractsOf,
  decodesArguments,
  decodingSelections,
  type Findings,
  involvingSelections,
  type Selection,
} from "./selections.ts"
import { fixedTitle, listVariables, NAME_LABEL, readsTransaction, sentenceTemplate } from "./templates.ts"
import type { ImportedSink } from "./triggers.ts"

/** The ids of the networks by slug, and the sinks by the keys of their triggers. Null stands for one that is left out. */
export interface References {
  readonly networks: ReadonlyMap<string, string | null>
  readonly sinks: ReadonlyMap<string, ImportedSink | null>
}

/**
 * The gate that lets one match through for each transaction. Its logs share their time, so any window will do, and a
 * reorg removes the window with its match.
 */
const ONCE_PER_TRANSACTION = { type: "max_once", window_ms: 1000, by: "transaction.hash" }

const MAX_TITLE = 190
const MAX_MESSAGE = 10_000

/** What a monitor's references stand for. Notes those that are left out, and refuses those that nothing defines. */
const resolve = <A>(
  source: Source,
  what: "network" | "trigger",
  keys: ReadonlyArray<string>,
  known: ReadonlyMap<string, A | null>,
): ReadonlyArray<A> =>
  [...new Set(keys)].flatMap((key) => {
    const found = known.get(key)
    if (found === undefined)
      source.problems.push(`${what}s: no file in ${what}s/ defines "${key}"; add that file, or remove the name`)
    if (found === null) source.notes.add(`Its ${what} ${key} is left out.`)
    return found === undefined || found === null ? [] : [found]
  })

/** The selector and predicate of a seed, as far as they are valid. */
const compiled = (selection: Selection, needsTransaction: boolean, { differences }: Findings) => {
  const include = (["transaction", "gas"] as const).filter(
    (one) => selection.include.includes(one) || (one === "transaction" && needsTransaction),
  )
  const selector = { ...selection.selector, ...(include.length > 0 && { include }) }
  const predicate = selection.condition === true ? null : celOf(selection.condition)
  const problemsOf = (text: string | null) => monitorProblems(evmRpc, { selector, predicate: text, gate: null })
  const ofSelector = problemsOf(null)
  if (ofSelector.length > 0) {
    differences.add(`its ${selection.role} are left out: ${problemsText(ofSelector)}`)
    return []
  }
  // Lists cannot be checked before they are stored. Any other test of an address is as long.
  const problems = problemsOf(
    predicate?.replaceAll(/ in list\('[\w-]+'\)/g, (all) => " in []".padEnd(all.length)) ?? null,
  )
  if (problems.length > 0)
    differences.add(`the predicate of its ${selection.role} is left out: ${problemsText(problems)}`)
  return [{ selection, selector, predicate: problems.length > 0 ? undefined : (predicate ?? undefined) }]
}

/** Drops the selections whose conditions exclude each other, unless no other is left. */
const possible = (selections: ReadonlyArray<Selection>, { notes, differences }: Findings): ReadonlyArray<Selection> => {
  const kept = selections.filter(({ condition }) => condition !== false)
  if (kept.length === 0 && selections.length > 0) {
    differences.add("no transaction can meet its conditions, so check them")
    return selections
  }
  for (const { role } of selections.filter((one) => one.condition === false && one.declarations.length > 0))
    notes.add(`Some ${role} are left out: no transaction can meet their conditions.`)
  return kept
}

/** The title and the text of the first destination's message. */
const wordingOf = (name: string, sinks: ReadonlyArray<ImportedSink>, { notes }: Findings) => {
  const [first, ...others] = sinks.filter(({ isDestination }) => isDestination)
  const title = first?.message.title ?? ""
  const body = first?.message.body ?? ""
  for (const { id } of others.filter(({ message }) => (message.title ?? "") !== title || (message.body ?? "") !== body))
    notes.add(`${id} gets the title and message of ${first!.id}: a monitor has one message for all its destinations.`)
  const fixed = fixedTitle(title, name)
  if (fixed === null) notes.add("The title is the monitor's name. The former one varies, and now begins the message.")
  return { title: shortened(oneLine(fixed || name), MAX_TITLE), text: fixed === null ? `${title}: ${body}` : body }
}

const messageOf = (text: string, selection: Selection, { notes }: Findings): string | undefined => {
  const message = text.length > MAX_MESSAGE ? text : sentenceTemplate(text, selection)
  if (message === null)
    notes.add(`Matches of its "${selection.role}" part get the default sentence, as they lack the message's fields.`)
  else if (message.length > MAX_MESSAGE) notes.add(`The message is left out: it has over ${MAX_MESSAGE} characters.`)
  else return message || undefined
  return undefined
}

const convert = (
  source: Source,
  monitor: Monitor,
  networks: ReadonlyArray<string>,
  known: References,
  output: Output,
) => {
  const findings: Findings = { notes: source.notes, differences: new Set() }
  const { notes, differences } = findings
  const name = shortened(oneLine(monitor.name), MAX_TITLE) || basename(source.file)
  const base = idOf(name, idOf(basename(source.file).replace(/\.json$/i, ""), "monitor")).toLowerCase()
  const sinks = resolve(source, "trigger", monitor.triggers ?? [], known.sinks)
  const contracts = contractsOf(monitor, findings)

  for (const { script_path: path } of monitor.trigger_conditions ?? [])
    differences.add(`the filter script ${path} has no equal, so write its test as a predicate`)
  for (const key of source.unknownKeys.filter((path) => /^(match|trigger)_?cond/i.test(path)))
    differences.add(`the unknown key ${key} may be a condition`)
  if (monitor.addresses.length === 0) differences.add("it names no address")
  if (monitor.paused) notes.add("It is disabled, because it was paused.")
  const isSilent = sinks.length === 0 && (monitor.triggers ?? []).length > 0
  if (isSilent) notes.add("It reaches no sink until you add one.")

  const list = decodesArguments(monitor) ? null : output.ids.lists.take(base)
  const selections =
    list === null ? decodingSelections(monitor, contracts, findings) : involvingSelections(monitor, list, findings)
  const { title, text } = wordingOf(name, sinks, findings)
  const needsTransaction = sinks.some(({ message }) => readsTransaction(message))
  const parts = possible(selections, findings)
    .flatMap((selection) => compiled(selection, needsTransaction, findings))
    .map((part) => ({ ...part, message: messageOf(text, part.selection, findings) }))

  const listsEvents = sinks.some(({ message }) => listVariables(message).includes("${events}"))
  if (listsEvents && parts.some(({ selector }) => selector.kind === "event"))
    notes.add(
      "${events} shows only the first matching event of a transaction, and showed all. Remove the gate to get a message for each.",
    )

  const repeats = list === null && parts.length > 1
  if (repeats) notes.add(`It has ${parts.length} parts. A transaction alerts once for each part that selects it.`)
  if (list !== null) {
    notes.add("It has a part each for what its addresses send, receive or only log in. A transaction alerts once.")
    output.add("lists", source, {
      definition: { id: list, values: [...new Set(contracts.map(({ address }) => address))] },
    })
  }
  const verdict = parts.length === 0 ? "Left out" : "DISABLED, as it would alert on other transactions than before"
  for (const difference of differences) notes.add(`${verdict}: ${difference}.`)

  for (const network of networks) {
    for (const { selection, selector, predicate, message } of parts) {
      const suffixes = [...(networks.length > 1 ? [network] : []), ...(parts.length > 1 ? [selection.role] : [])]
      const id = output.ids.monitors.take([base, ...suffixes].join("-"))
      const definition = {
        id,
        network,
        enabled: differences.size > 0 || monitor.paused ? false : undefined,
        title,
        labels: { [NAME_LABEL]: name },
        message,
        selector,
        predicate,
        gate: selector.kind === "event" ? ONCE_PER_TRANSACTION : undefined,
        sinks: isSilent ? undefined : sinks.map((sink) => sink.id),
      }
      output.add("monitors", source, { definition, comments: { gate: "Only the first log of a transaction alerts." } })
      output.idle.delete(network)
      if (differences.size > 0) output.differing.push(id)
      else if (repeats) output.repeating.push(id)
    }
  }
}

export const importMonitors = (sources: ReadonlyArray<Source>, known: References, output: Output): void => {
  for (const source of sources) {
    const slugs = source.peek(AnyMonitor)?.networks
    if (slugs === undefined) continue
    const networks = resolve(source, "network", slugs, known.networks)
    if (networks.length === 0) source.notes.add("Left out: it watches no network that is imported.")
    const monitor = networks.length === 0 ? null : source.decode(Monitor)
    if (monitor !== null) convert(source, monitor, networks, known, output)
  }
}
