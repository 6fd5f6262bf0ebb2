import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { useParameters } from "../../shell/location.ts"
import { Empty } from "../../ui/empty.tsx"
import { Checkbox, TextField } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Page } from "../../ui/page.tsx"
import { Pager, usePaging } from "../../ui/pager.tsx"
import { useSettled } from "../../ui/typing.ts"
import { AuditEntry, WholeEntry } from "./entry.tsx"
import "./audit-log.css"

const AUDIT_LOG = graphql(
  `
    query AuditLog($actor: String, $resource: String, $changesOnly: Boolean, $before: String) {
      auditLog(actor: $actor, resource: $resource, changesOnly: $changesOnly, before: $before, last: 50) {
        pageInfo {
          hasPreviousPage
          startCursor
        }
        edges {
          node {
            ...WholeEntry
          }
        }
      }
    }
  `,
  [WholeEntry],
)

export const AuditLogPage = () => {
  const [parameters, setParameters] = useParameters()
  // The API filters by one of the two.
  const { resource = "" } = parameters
  const actor = resource === "" ? (parameters["actor"] ?? "") : ""
  const filter = {
    actor: useSettled(actor.trim()) || null,
    resource: useSettled(resource.trim()) || null,
    changesOnly: parameters["changes"] === "true",
  }
  const paging = usePaging(filter)
  const variables = { ...filter, ...(filter.resource !== null && { actor: null }), before: paging.cursor }
  const query = useApi(AUDIT_LOG, variables, { everyMs: paging.page === 0 ? 15_000 : undefined, keepPrevious: true })
  return (
    <Page title="Audit log" description="Who changed what, on all servers. Secrets are masked.">
      <div className="filters">
        <TextField
          label="Actor"
          isLabelHidden
          placeholder="By actor"
          value={actor}
          onChange={(value) => setParameters({ actor: value, resource: null })}
        />
        <span className="muted">or</span>
        <TextField
          label="Resource"
          isLabelHidden
          placeholder="By resource id"
          value={resource}
          onChange={(value) => setParameters({ resource: value, actor: null })}
        />
        <Checkbox isSelected={filter.changesOnly} onChange={(isOn) => setParameters({ changes: isOn ? "true" : null })}>
          Hide refusals and checks
        </Checkbox>
      </div>
      <Loaded query={query}>
        {({ auditLog: { edges, pageInfo } }) => (
          <div className="section">
            <Pager
              paging={paging}
              next={pageInfo.hasPreviousPage ? pageInfo.startCursor : null}
              labels={["Newer", "Older"]}
            >
              {edges.length > 0 && "Newest first"}
            </Pager>
            {edges.length === 0 ? (
              <Empty title="No entries">
                {(filter.actor ?? filter.resource) === null
                  ? "Every change appears here, with who made it."
                  : "The filter needs the whole name of an actor, or the whole id of a resource."}
              </Empty>
            ) : (
              <ul className="panel audit-entries" aria-label="Entries">
                {edges.toReversed().map(({ node }) => (
                  <AuditEntry key={node.id} entry={node} />
                ))}
              </ul>
            )}
          </div>
        )}
      </Loaded>
    </Page>
  )
}
