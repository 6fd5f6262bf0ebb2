import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { useHasScope } from "../../shell/caller.tsx"
import { useParameters } from "../../shell/location.ts"
import { Status } from "../../ui/badge.tsx"
import { Empty } from "../../ui/empty.tsx"
import { TextField } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Pager, usePaging } from "../../ui/pager.tsx"
import { Table } from "../../ui/table.tsx"
import { useSettled } from "../../ui/typing.ts"
import { visible } from "../../ui/values.tsx"
import { type List, RemoveButton } from "./changes.tsx"
import "./lists.css"
import { cleaned } from "./pasted.ts"

const CONTAINS = graphql(`
  query ListContains($id: ID!, $value: String!) {
    list(id: $id) {
      contains(value: $value)
    }
  }
`)

export const Lookup = ({ list: { id } }: { readonly list: List }) => {
  const [{ value: typed = "" }, setParameters] = useParameters()
  const value = useSettled(cleaned(typed))
  const query = useApi(CONTAINS, { id, value }, { enabled: value !== "" })
  return (
    <div className="field">
      <TextField
        label="Is this value in it?"
        isCode
        placeholder="The whole value"
        value={typed}
        onChange={(text) => setParameters({ value: text })}
      />
      <div className="list-answer" role="status">
        {value !== "" && value === cleaned(typed) && (
          <Loaded query={query}>
            {({ list }) =>
              list?.contains ? (
                <Status tone="good">Yes, it is in the list</Status>
              ) : (
                <Status tone="warning">No, it is not in the list</Status>
              )
            }
          </Loaded>
        )}
      </div>
    </div>
  )
}

const VALUES = graphql(`
  query ListValues($id: ID!, $first: Int!, $after: String) {
    list(id: $id) {
      values(first: $first, after: $after)
    }
  }
`)

const PAGE = 15

export const Values = ({ list }: { readonly list: List }) => {
  const paging = usePaging({ id: list.id })
  const query = useApi(VALUES, { id: list.id, first: PAGE + 1, after: paging.cursor }, { keepPrevious: true })
  const mayEdit = useHasScope("OPERATE")
  const found = query.data?.list?.values ?? []
  const next = found.length > PAGE ? found[PAGE - 1]! : null
  if (list.count === 0) return <Empty title="This list is empty">A selector that names it selects nothing.</Empty>
  return (
    <>
      <Loaded query={query}>
        {() => (
          <div className="list-values">
            <Table
              label="Values"
              rows={found.slice(0, PAGE)}
              keyOf={(value) => value}
              columns={[
                { title: "Value", cell: (value) => <code>{visible(value)}</code> },
                mayEdit && {
                  title: "Actions",
                  kind: "actions",
                  cell: (value) => <RemoveButton list={list} values={[value]} aria-label={`Remove ${value}`} />,
                },
              ]}
            />
          </div>
        )}
      </Loaded>
      <Pager paging={paging} next={next}>
        Oldest first
      </Pager>
    </>
  )
}
