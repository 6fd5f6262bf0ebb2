import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { Loaded } from "../../ui/loaded.tsx"
import { Page } from "../../ui/page.tsx"
import { usePlugins } from "../../ui/schema-form/plugins.ts"
import { NetworkDefinition } from "./definition.ts"
import { NetworkForm } from "./form.tsx"
import { NoSuchNetwork } from "./state.tsx"

const NETWORK = graphql(
  `
    query NetworkToEdit($id: ID!) {
      network(id: $id) {
        ...NetworkDefinition
      }
    }
  `,
  [NetworkDefinition],
)

export default function EditNetworkPage({ id }: { readonly id: string }) {
  const query = useApi(NETWORK, { id }, { once: true })
  return (
    <Page title={`Edit ${id}`} parent={{ href: paths.network(id), title: id }}>
      <Loaded query={usePlugins()}>
        {({ plugins }) => (
          <Loaded query={query}>
            {({ network }) =>
              network === null ? (
                <NoSuchNetwork />
              ) : (
                <NetworkForm
                  key={query.dataUpdatedAt}
                  schema={plugins.find(({ kind, name }) => kind === "source" && name === network.module)?.configSchema}
                  start={network}
                  onReload={() => void query.refetch()}
                />
              )
            }
          </Loaded>
        )}
      </Loaded>
    </Page>
  )
}
