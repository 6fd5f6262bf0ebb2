import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { Loaded } from "../../ui/loaded.tsx"
import { Page } from "../../ui/page.tsx"
import { usePlugins } from "../../ui/schema-form/plugins.ts"
import { SinkForm } from "./form.tsx"
import { NoSuchSink } from "./state.tsx"

const SINK = graphql(`
  query SinkToEdit($id: ID!) {
    sink(id: $id) {
      id
      module
      revision
      seed
      input
    }
  }
`)

export default function EditSinkPage({ id }: { readonly id: string }) {
  const query = useApi(SINK, { id }, { once: true })
  return (
    <Page title={`Edit ${id}`} parent={{ href: paths.sink(id), title: id }}>
      <Loaded query={usePlugins()}>
        {({ plugins }) => (
          <Loaded query={query}>
            {({ sink }) =>
              sink === null ? (
                <NoSuchSink />
              ) : (
                <SinkForm
                  key={query.dataUpdatedAt}
                  module={sink.module}
                  plugin={plugins.find(({ kind, name }) => kind === "sink" && name === sink.module)}
                  stored={sink}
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
