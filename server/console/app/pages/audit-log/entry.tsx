import { useState } from "react"
import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { paths } from "../../shell/paths.ts"
import { capitalised, Status } from "../../ui/badge.tsx"
import { factsOf } from "../../ui/entries.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Facts } from "../../ui/page.tsx"
import { formatTime, visible } from "../../ui/values.tsx"
import { changesOf, Difference } from "./difference.tsx"

export const WholeEntry = graphql(`
  fragment WholeEntry on AuditEntry {
    id
    time
    actor
    operation
    kind
    resource
    arguments
    before
    after
    outcome
    error
  }
`)

type Entry = ResultOf<typeof WholeEntry>

const TONES = { SUCCEEDED: "good", REFUSED: "warning", FAILED: "bad", UNKNOWN: "neutral" } as const

const PAGES: Readonly<Record<string, (id: string) => string>> = {
  monitor: paths.monitor,
  network: paths.network,
  sink: paths.sink,
  list: paths.list,
}

/**
 * Whether an entry's `before` and `after` are definitions. For a list and for a bulk operation, `after` holds numbers
 * instead.
 */
const hasDefinitions = ({ operation, kind }: Entry) =>
  kind !== "list" && /^(put|update|change|delete|apply)/.test(operation)

/**
 * Words what an entry did to its resource, such as `Create monitor`. One operation may change several: `changeWatch`
 * also deletes monitors. An entry that changed no definition is worded by its operation, which is true even if it
 * was refused.
 */
const stepOf = (entry: Entry): string => {
  const { operation, kind, before, after } = entry
  const { validateOnly, dryRun, add, remove } = entry.arguments as Readonly<Record<string, unknown>>
  const put = after === null ? "save" : before === null ? "create" : "edit"
  const words = capitalised(operation.replace(/^(put|update)/, put).replaceAll(/(?=[A-Z])/g, " "))
  if (validateOnly || dryRun) return `${words} (check only)`
  if (!hasDefinitions(entry) || kind === null || (before ?? after) === null) return words
  if (after === null) return `Delete ${kind}`
  if (operation === "changeWatch" && kind === "watch" && !add !== !remove)
    return add ? "Add to watch" : "Remove from watch"
  return capitalised(`${put} ${kind}`)
}

const Details = ({ entry }: { readonly entry: Entry }) => {
  const { operation, kind, resource, actor, before, after, outcome, error } = entry
  const changes = hasDefinitions(entry) ? changesOf(before, after) : []
  const page = resource === null ? undefined : PAGES[kind ?? ""]?.(resource)
  return (
    <div className="stack audit-details">
      {error !== null && <Notice tone={TONES[outcome]}>{visible(error)}</Notice>}
      {outcome === "UNKNOWN" && <p>It is still running, or its server stopped or did not answer.</p>}
      {changes.length > 0 && <Difference changes={changes} />}
      <Facts
        items={[
          ["Mutation", <code key="operation">{operation}</code>],
          ...factsOf(entry.arguments),
          ...(hasDefinitions(entry)
            ? []
            : factsOf({ ...(before !== null && { before }), ...(after !== null && { after }) })),
        ]}
      />
      <div className="row audit-links">
        {page !== undefined && <Link href={page}>Open the {kind}</Link>}
        {resource !== null && <Link href={paths.auditLog({ resource })}>All about {resource}</Link>}
        <Link href={paths.auditLog({ actor })}>All by {visible(actor)}</Link>
      </div>
    </div>
  )
}

export const AuditEntry = ({ entry }: { readonly entry: Entry }) => {
  const { time, actor, resource, before, after, outcome } = entry
  const [isOpen, setOpen] = useState(false)
  const keys = hasDefinitions(entry) && before !== null && after !== null ? changesOf(before, after) : []
  return (
    <li>
      <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
        <summary>
          <span className="audit-step">
            {stepOf(entry)} <strong>{resource}</strong>{" "}
            <span className="muted">{keys.map(({ path }) => path).join(", ")}</span>
          </span>
          <span>{visible(actor)}</span>
          <Status tone={TONES[outcome]}>{capitalised(outcome)}</Status>
          <time className="muted" dateTime={time}>
            {formatTime(Date.parse(time))}
          </time>
        </summary>
        {isOpen && <Details entry={entry} />}
      </details>
    </li>
  )
}
