import { type MonitorDefinition, severityOf } from "./resource.ts"
import type { SilenceMatch } from "./routing.ts"

const OWNER_KEYS = ["watches", "addresses"] as const

/** Whom a monitor serves, as groups that are not empty. A rule selects it only by naming all members of one group. */
export type Served = Readonly<Record<(typeof OWNER_KEYS)[number], ReadonlyArray<ReadonlyArray<string>>>>

export type ServedBy = (monitor: MonitorDefinition) => Served

const NOBODY: Served = { watches: [], addresses: [] }

/** A fact about a monitor, such as its network or one label. */
type Term = string

const labelTerm = (label: readonly [string, string]): Term => `label ${JSON.stringify(label)}`

const ownerTerm = (key: keyof Served, name: string): Term => `${key} ${key === "addresses" ? name.toLowerCase() : name}`

const termsOf = (monitor: MonitorDefinition): ReadonlyArray<Term> => [
  "any",
  `monitor ${monitor.id}`,
  `network ${monitor.network}`,
  `severity ${severityOf(monitor)}`,
  ...Object.entries(monitor.labels ?? {}).map(labelTerm),
]

/**
 * The conditions of a rule's `match`, each as a set of terms. A condition holds for a monitor if it has all terms of
 * one of the monitor's groups. Most groups are one term.
 */
const conditionsOf = ({
  monitors,
  labels = {},
  networks,
  severity,
  watches,
  addresses,
}: SilenceMatch): ReadonlyArray<ReadonlySet<Term>> => {
  const conditions = [
    monitors?.map((id) => `monitor ${id}`),
    ...Object.entries(labels).map((label) => [labelTerm(label)]),
    networks?.map((id) => `network ${id}`),
    severity?.map((one) => `severity ${one}`),
    watches?.map((id) => ownerTerm("watches", id)),
    addresses?.map((address) => ownerTerm("addresses", address)),
  ].filter((terms) => terms !== undefined)
  return (conditions.length === 0 ? [["any"]] : conditions).map((terms) => new Set(terms))
}

interface Entry<Rule> {
  readonly rule: Rule
  readonly conditions: ReadonlyArray<ReadonlySet<Term>>
}

/** Finds the routes or silences that select a monitor, without trying them all. */
export class MatchIndex<Rule extends { readonly match: SilenceMatch }, A> {
  /** How many rules mention each term. */
  readonly #uses = new Map<Term, number>()
  readonly #byTerm = new Map<Term, Array<Entry<Rule>>>()
  readonly #summaries = new Map<string, A>()
  readonly #summarise: (selecting: ReadonlyArray<Rule>) => A
  readonly #servedBy: ServedBy | undefined

  /**
   * @param summarise is called once for all monitors that the rules cannot tell apart
   * @param servedBy is needed only for silences
   */
  constructor(rules: Iterable<Rule>, summarise: (selecting: ReadonlyArray<Rule>) => A, servedBy?: ServedBy) {
    this.#summarise = summarise
    const entries = Array.from(rules, (rule) => ({ rule, conditions: conditionsOf(rule.match) }))
    const isNeeded = entries.some(({ rule }) => OWNER_KEYS.some((key) => rule.match[key] !== undefined))
    this.#servedBy = isNeeded ? servedBy : undefined
    for (const term of entries.flatMap(({ conditions }) => conditions.flatMap((terms) => [...terms]))) {
      this.#uses.set(term, (this.#uses.get(term) ?? 0) + 1)
    }
    const usesOf = (terms: ReadonlySet<Term>) =>
      terms.values().reduce((most, term) => Math.max(most, this.#uses.get(term)!), 0)
    for (const entry of entries) {
      // Filed under its rarest condition, so that a label which all rules share does not make all of them candidates.
      for (const term of entry.conditions.reduce((a, b) => (usesOf(b) < usesOf(a) ? b : a))) {
        this.#byTerm.getOrInsert(term, []).push(entry)
      }
    }
  }

  /** The summary of the rules that select a monitor. */
  of(monitor: MonitorDefinition): A {
    const served = this.#servedBy?.(monitor) ?? NOBODY
    const groups = [
      ...termsOf(monitor).map((term) => [term]),
      ...OWNER_KEYS.flatMap((key) => served[key].map((group) => group.map((name) => ownerTerm(key, name)))),
    ].filter((group) => group.every((term) => this.#uses.has(term)))
    const key = groups.join("\n")
    if (!this.#summaries.has(key)) {
      const holds = (condition: ReadonlySet<Term>) => groups.some((group) => group.every((term) => condition.has(term)))
      const candidates = new Set(groups.flatMap(([first]) => this.#byTerm.get(first!) ?? []))
      const selecting = [...candidates].filter(({ conditions }) => conditions.every(holds))
      this.#summaries.set(key, this.#summarise(selecting.map(({ rule }) => rule)))
    }
    return this.#summaries.get(key)!
  }
}
