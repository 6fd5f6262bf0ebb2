import { useState } from "react"
import { useLocation } from "wouter"
import { graphql } from "../../api/graphql.ts"
import { useChange } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { Button, LinkButton } from "../../ui/button.tsx"
import { NEW, problemsOf, Refusal } from "../../ui/editing.tsx"
import { Form, TextField } from "../../ui/fields.tsx"
import { Page } from "../../ui/page.tsx"
import { errorAt, problemsUnder } from "../../ui/problems.ts"
import { toast } from "../../ui/toast.tsx"
import { usePasted, ValuesField } from "./values-field.tsx"

const CREATE = graphql(`
  mutation CreateList($input: ListInput!) {
    putList(input: $input) {
      id
    }
  }
`)

export const NewList = () => {
  const [, navigate] = useLocation()
  const [id, setId] = useState("")
  const pasted = usePasted()
  const create = useChange(CREATE)
  const problems = problemsOf(create.error)
  const save = () =>
    pasted.error !== null ||
    create.mutate(
      { input: { id: id.trim(), values: pasted.values, ifRevision: NEW } },
      { onSuccess: ({ putList }) => (toast(`Created the list ${putList.id}.`), navigate(paths.list(putList.id))) },
    )
  return (
    <Page title="New list" parent={{ href: paths.lists(), title: "Lists" }}>
      <Form onSubmit={save}>
        <TextField
          label="Name"
          isCode
          isRequired
          placeholder="deposits"
          description="Letters, digits, dashes, underscores and dots. It cannot be changed later."
          error={errorAt(problems, "id")}
          value={id}
          onChange={setId}
        />
        <ValuesField pasted={pasted} problems={problemsUnder(problems, "values")} />
        <Refusal error={create.error} fields={["id", "values"]} />
        <div className="row">
          <Button type="submit" variant="primary" isPending={create.isPending}>
            Create list
          </Button>
          <LinkButton href={paths.lists()}>Cancel</LinkButton>
        </div>
      </Form>
    </Page>
  )
}
