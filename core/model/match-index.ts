import { canonicalJson } from "./canonical.ts"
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

interface Group<A> {
  readonly conditions: ReadonlyArray<ReadonlySet<Term>>
  readonly value: A
}

/** Finds the routes or silences that select a monitor, without trying them all. */
export class MatchIndex<Rule extends { readonly match: MonitorMatch }, A> {
  readonly #byTerm = new Map<Term, Array<Group<A>>>()

  /** @param merge makes one value of the rules that have the same `match` */
  constructor(rules: Iterable<Rule>, merge: (same: ReadonlyArray<Rule>) => A) {
    const groups = [...Map.groupBy(rules, ({ match }) => canonicalJson(match)).values()].map((same): Group<A> => ({
      conditions: conditionsOf(same[0]!.match),
      value: merge(same),
    }))
    const uses = new Map<Term, number>()
    for (const term of groups.flatMap(({ conditions }) => conditions.flatMap((terms) => [...terms]))) {
      uses.set(term, (uses.get(term) ?? 0) + 1)
    }
    const usesOf = (terms: ReadonlySet<Term>) =>
      terms.values().reduce((most, term) => Math.max(most, uses.get(term)!), 0)
    for (const group of groups) {
      // Filed under its rarest condition, so that a label which all rules share does not make all of them candidates.
      for (const term of group.conditions.reduce((a, b) => (usesOf(b) < usesOf(a) ? b : a))) {
        if (!this.#byTerm.has(term)) this.#byTerm.set(term, [])
        this.#byTerm.get(term)!.push(group)
      }
    }
  }

  selecting(monitor: MonitorDefinition): ReadonlyArray<A> {
    if (this.#byTerm.size === 0) return []
    const terms = new Set(termsOf(monitor))
    return [...terms]
      .flatMap((term) => this.#byTerm.get(term) ?? [])
      .filter(({ conditions }) => conditions.every((condition) => !condition.isDisjointFrom(terms)))
      .map(({ value }) => value)
  }
}
