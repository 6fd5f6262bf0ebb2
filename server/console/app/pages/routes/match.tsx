import { Fragment, type ReactNode } from "react"
import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useNameOf } from "../../api/names.ts"
import { paths } from "../../shell/paths.ts"
import { capitalised } from "../../ui/badge.tsx"
import { visible } from "../../ui/values.tsx"
import "./rules.css"

/* What routes and silences have in common: a `match` that selects monitors, and sinks. */

export const WholeMatcher = graphql(`
  fragment WholeMatcher on Matcher {
    severity
    labels
    networks
    monitors
    watches
    addresses
    keys
  }
`)

export type Matcher = ResultOf<typeof WholeMatcher>

export const EVERY_MONITOR: Matcher = {
  severity: null,
  labels: null,
  networks: null,
  monitors: null,
  watches: null,
  addresses: null,
  keys: null,
}

export const SEVERITIES = ["CRITICAL", "WARNING", "INFO"] as const

/** Turns an empty list, which the API refuses, into null, which allows any value. */
export const orNull = <A,>(values: ReadonlyArray<A>): Array<A> | null => (values.length === 0 ? null : [...values])

const labelsOf = ({ labels }: Matcher) => Object.entries(labels ?? {}).map(([name, value]) => `${name}=${value}`)

export const selectsAll = (match: Matcher): boolean =>
  match.monitors === null &&
  match.watches === null &&
  match.addresses === null &&
  match.keys === null &&
  match.networks === null &&
  labelsOf(match).length === 0 &&
  SEVERITIES.every((severity) => match.severity?.includes(severity) ?? true)

const MAX_NAMES = 5

interface NamesProps {
  readonly names: ReadonlyArray<string>
  /** How many there are, if `names` has only the first. */
  readonly count?: number
  readonly joiner?: "and" | "or"
  readonly pathOf?: (name: string) => string
  /** Gives the text to show for a name. */
  readonly textOf?: (name: string) => string
}

/** Lists names as in `a, b and c`, or the first few and how many more. */
export const Names = ({ names, count = names.length, joiner = "and", pathOf, textOf = String }: NamesProps) => {
  const shown: Array<ReactNode> = names.slice(0, MAX_NAMES).map((name) =>
    pathOf ? (
      <Link key={name} className="rule-name" href={pathOf(name)}>
        {visible(textOf(name))}
      </Link>
    ) : (
      <span key={name} className="rule-name">
        {visible(textOf(name))}
      </span>
    ),
  )
  if (count > shown.length) shown.push(`${(count - shown.length).toLocaleString("en-US")} more`)
  return shown.map((name, i) => (
    <Fragment key={i}>
      {i > 0 && (i === shown.length - 1 ? ` ${joiner} ` : ", ")}
      {name}
    </Fragment>
  ))
}

/**
 * Words a `match`, as in `all critical monitors on base with the label team=security`. It has links only in a table,
 * because in a form they would drop the edits.
 */
export const MatchInWords = ({ match, isInTable }: { readonly match: Matcher; readonly isInTable?: boolean }) => {
  const { monitors, networks, watches, addresses, severity, keys } = match
  const nameOf = useNameOf()
  const withName = (address: string) => {
    const name = nameOf(address, networks?.length === 1 ? networks[0] : undefined)
    return name === undefined ? address : `${name} (${address})`
  }
  const labels = labelsOf(match)
  const severities = SEVERITIES.filter((one) => severity?.includes(one)).map((one) => one.toLowerCase())
  const first = (word: string) => (isInTable && keys === null ? capitalised(word) : word)
  const isNarrowed = monitors !== null && ((networks ?? watches ?? addresses ?? severity) !== null || labels.length > 0)
  return (
    <>
      {keys !== null && (
        <>
          {isInTable ? "The" : "the"} {keys.length === 1 ? "key " : "keys "}
          <span className="rule-keys">
            <Names names={keys} textOf={withName} />
          </span>
          {" of "}
        </>
      )}
      {monitors === null ? (
        `${first("all")} ${severities.join(" and ")} monitors`
      ) : (
        <>
          {first("the")} {monitors.length === 1 ? "monitor " : "monitors "}
          <Names names={monitors} pathOf={isInTable ? paths.monitor : undefined} />
          {isNarrowed && ` (if ${severities.join(" or ")}`}
        </>
      )}
      {addresses !== null && (
        <>
          {" of "}
          <span className="rule-keys">
            <Names
              names={addresses}
              textOf={withName}
              pathOf={isInTable ? (search) => paths.contracts({ search }) : undefined}
            />
          </span>
        </>
      )}
      {watches !== null && (
        <>
          {watches.length === 1 ? " of the watch " : " of the watches "}
          <Names names={watches} pathOf={isInTable ? (watch) => paths.contracts({ watch }) : undefined} />
        </>
      )}
      {networks !== null && (
        <>
          {" on "}
          <Names names={networks} joiner="or" pathOf={isInTable ? paths.network : undefined} />
        </>
      )}
      {labels.length > 0 && (
        <>
          {labels.length === 1 ? " with the label " : " with the labels "}
          <Names names={labels} />
        </>
      )}
      {isNarrowed && ")"}
    </>
  )
}

export const idsOf = (resources: ReadonlyArray<{ readonly id: string }>): Array<string> => resources.map(({ id }) => id)

interface SinksAndPlugins {
  readonly sinks: ReadonlyArray<{ readonly id: string; readonly module: string }>
  readonly plugins: ReadonlyArray<{ readonly name: string | null; readonly destination: boolean }>
}

export const destinationsOf = ({ sinks, plugins }: SinksAndPlugins): ReadonlyArray<string> =>
  idsOf(sinks.filter(({ module }) => plugins.some(({ name, destination }) => destination && name === module)))

/** The sinks that wake somebody. A new route sends them only what is critical. */
export const pagersOf = ({ sinks }: Pick<SinksAndPlugins, "sinks">): ReadonlyArray<string> =>
  idsOf(sinks.filter(({ module }) => module === "pagerduty" || module === "alertmanager"))

export const ONLY_CRITICAL: Matcher = { ...EVERY_MONITOR, severity: ["CRITICAL"] }

export const RuleWarning = ({ warning }: { readonly warning: string | null }) =>
  warning !== null && (
    <p className="rule-warning" data-tone="warning">
      <strong>Warning:</strong> {warning}
    </p>
  )
