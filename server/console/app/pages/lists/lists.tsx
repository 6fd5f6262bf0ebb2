import { Link } from "wouter"
import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { LinkButton } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Page } from "../../ui/page.tsx"
import { Table } from "../../ui/table.tsx"
import { formatInteger } from "../../ui/values.tsx"

const LISTS = graphql(`
  query Lists {
    lists {
      id
      count
      seed
    }
  }
`)

export const Lists = () => (
  <Page
    title="Lists"
    description="A list is a set of values that monitors share, such as deposit addresses."
    actions={
      <WithScope scope="OPERATE">
        <LinkButton variant="primary" href={paths.newList()}>
          New list
        </LinkButton>
      </WithScope>
    }
  >
    <Loaded query={useApi(LISTS, {})}>
      {({ lists }) =>
        lists.length === 0 ? (
          <Empty title="No lists yet">
            Name a list in a monitor in place of an address. You can then change what it watches without editing it.
          </Empty>
        ) : (
          <Table
            label="Lists"
            rows={lists.toSorted((a, b) => a.id.localeCompare(b.id))}
            keyOf={({ id }) => id}
            columns={[
              { title: "List", cell: ({ id }) => <Link href={paths.list(id)}>{id}</Link> },
              lists.some(({ seed }) => seed !== null) && {
                title: "Seed",
                cell: ({ seed }) => seed && <code>{seed}</code>,
              },
              { title: "Values", kind: "number", cell: ({ count }) => formatInteger(count) },
            ]}
          />
        )
      }
    </Loaded>
  </Page>
)
