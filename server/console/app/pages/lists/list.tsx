import { useLocation } from "wouter"
import { graphql } from "../../api/graphql.ts"
import { useApi, useChange } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { ConfirmButton } from "../../ui/dialog.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Page, Section } from "../../ui/page.tsx"
import { SeedRemains } from "../../ui/resource-actions.tsx"
import { toast } from "../../ui/toast.tsx"
import { counted } from "../../ui/values.tsx"
import { ChangeForm } from "./changes.tsx"
import { Lookup, Values } from "./values.tsx"

const LIST = graphql(`
  query List($id: ID!) {
    list(id: $id) {
      id
      count
      seed
    }
  }
`)

const DELETE = graphql(`
  mutation DeleteList($id: ID!) {
    deleteList(id: $id)
  }
`)

export const ListPage = ({ id }: { readonly id: string }) => {
  const [, navigate] = useLocation()
  const query = useApi(LIST, { id })
  const deletion = useChange(DELETE)
  const list = query.data?.list
  const remove = async () => {
    await deletion.mutateAsync({ id })
    toast(`${id} is deleted.`)
    navigate(paths.lists())
  }
  return (
    <Page
      key={id}
      title={id}
      parent={{ href: paths.lists(), title: "Lists" }}
      description={list && counted(list.count, "value")}
      actions={
        list && (
          <WithScope scope="ADMIN">
            <ConfirmButton label="Delete" question={`Delete the list ${id}?`} onConfirm={remove}>
              <p>
                This deletes its {counted(list.count, "value")} for good. It is refused while a monitor uses the list.
              </p>
              <SeedRemains seed={list.seed} />
            </ConfirmButton>
          </WithScope>
        )
      }
    >
      <Loaded query={query}>
        {() =>
          list ? (
            <div className="columns">
              <div className="stack">
                <Section title="Look up">
                  <div className="panel padded">
                    <Lookup list={list} />
                  </div>
                </Section>
                <WithScope scope="OPERATE">
                  <Section title="Add or remove">
                    <div className="panel padded stack">
                      {list.seed !== null && (
                        <Notice tone="neutral" title="This comes from a seed">
                          A change of <code>{list.seed}</code> adds and removes only the values that changed in it, so
                          other changes here stay.
                        </Notice>
                      )}
                      <ChangeForm list={list} />
                    </div>
                  </Section>
                </WithScope>
              </div>
              <Section title="In the list">
                <Values list={list} />
              </Section>
            </div>
          ) : (
            <Empty title="There is no such list">It may have been deleted.</Empty>
          )
        }
      </Loaded>
    </Page>
  )
}
