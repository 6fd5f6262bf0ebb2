import { type MonitorDefinition, severityOf } from "./resource.ts"
import type { MonitorMatch } from "./routing.ts"

/** A fact about a monitor, such as its network or one label. */
type Term = string

const labelTerm = (label: readonly [string, string]): Term => `label ${JSON.stringify(label)}`

const termsOf = (monitor: MonitorDefinition): ReadonlyArray<Term> => [
  "any",
  `monitor ${monitor.id}`,
  `network ${monitor.network}`,
  `severity ${severityOf(monitor)}`,
  ...Object.entries(monitor.labels ?? {}).map(labelTerm),
]

/** A condition holds for a monitor that has one of its terms. */
const conditionsOf = ({
  monitors,
  labels = {},
  networks,
  severity,
}: MonitorMatch): ReadonlyArray<ReadonlySet<Term>> => {
  const conditions = [
    monitors?.map((id) => `monitor ${id}`),
    ...Object.entries(labels).map((label) => [labelTerm(label)]),
    networks?.map((id) => `network ${id}`),
    severity?.map((one) => `severity ${one}`),
  ].filter((terms) => terms !== undefined)
  return (conditions.length === 0 ? [["any"]] : conditions).map((terms) => new Set(terms))
}

interface Entry<Rule> {
  readonly rule: Rule
  readonly conditions: ReadonlyArray<ReadonlySet<Term>>
}

/** Finds the routes or silences that select a monitor, without trying them all. */
export class MatchIndex<Rule extends { readonly match: MonitorMatch }, A> {
  /** How many rules mention each term. */
  readonly #uses = new Map<Term, number>()
  readonly #byTerm = new Map<Term, Array<Entry<Rule>>>()
  readonly #summaries = new Map<string, A>()
  readonly #summarise: (selecting: ReadonlyArray<Rule>) => A

  /** @param summarise is called once for all monitors that the rules cannot tell apart */
  constructor(rules: Iterable<Rule>, summarise: (selecting: ReadonlyArray<Rule>) => A) {
    this.#summarise = summarise
    const entries = Array.from(rules, (rule) => ({ rule, conditions: conditionsOf(rule.match) }))
    for (const term of entries.flatMap(({ conditions }) => conditions.flatMap((terms) => [...terms]))) {
      this.#uses.set(term, (this.#uses.get(term) ?? 0) + 1)
    }
    const usesOf = (terms: ReadonlySet<Term>) =>
      terms.values().reduce((most, term) => Math.max(most, this.#uses.get(term)!), 0)
    for (const entry of entries) {
      // Filed under its rarest condition, so that a label which all rules share does not make all of them candidates.
      for (const term of entry.conditions.reduce((a, b) => (usesOf(b) < usesOf(a) ? b : a))) {
        if (!this.#byTerm.has(term)) this.#byTerm.set(term, [])
        this.#byTerm.get(term)!.push(entry)
      }
    }
  }

  /** The summary of the rules that select a monitor. */
  of(monitor: MonitorDefinition): A {
    const terms = termsOf(monitor).filter((term) => this.#uses.has(term))
    const key = terms.join("\n")
    if (!this.#summaries.has(key)) {
      const selecting = terms
        .flatMap((term) => this.#byTerm.get(term) ?? [])
        .filter(({ conditions }) => conditions.every((condition) => terms.some((term) => condition.has(term))))
      this.#summaries.set(key, this.#summarise(selecting.map(({ rule }) => rule)))
    }
    return this.#summaries.get(key)!
  }
}
