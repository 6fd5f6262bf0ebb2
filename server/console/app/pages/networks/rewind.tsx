import { useState } from "react"
import { graphql } from "../../api/graphql.ts"
import { useApi, useChange } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { Button } from "../../ui/button.tsx"
import { Dialog } from "../../ui/dialog.tsx"
import { Form } from "../../ui/fields.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Section } from "../../ui/page.tsx"
import { SchemaFields } from "../../ui/schema-form/schema-fields.tsx"
import type { JsonObject } from "../../ui/schema-form/schema.ts"
import { toast } from "../../ui/toast.tsx"
import { counted, sentence } from "../../ui/values.tsx"

const PREVIEW = graphql(`
  query PreviewRewind($id: ID!, $to: BigInt!) {
    previewRewind(id: $id, to: { primary: $to }) {
      retracted
      warnings {
        text
      }
    }
  }
`)

const REWIND = graphql(`
  mutation RewindNetwork($id: ID!, $to: BigInt!) {
    rewindNetwork(id: $id, to: { primary: $to }) {
      state
    }
  }
`)

const TARGET = {
  type: "object",
  required: ["to"],
  properties: { to: { type: "integer", title: "Last block to keep" } },
}

const RewindDialog = ({ id, onClose }: { readonly id: string; readonly onClose: () => void }) => {
  const [target, setTarget] = useState<JsonObject>({})
  const variables = { id, to: String(target["to"] ?? "") }
  // The result belongs to its variables, so an edit of the block removes the preview and its button.
  const query = useApi(PREVIEW, variables, { once: true, enabled: false })
  const rewind = useChange(REWIND)
  const preview = query.data?.previewRewind
  const error = rewind.error ?? query.error
  const onSuccess = () => (toast(`${id} is rewound to block ${variables.to}.`), onClose())
  const [isSubmitted, setSubmitted] = useState(false)
  const isBlock = /^\d+$/.test(variables.to)
  const submit = () => {
    setSubmitted(true)
    rewind.reset()
    if (isBlock) void query.refetch()
  }
  const problems = isSubmitted && !isBlock ? [{ path: "to", message: "Enter the number of a block." }] : []
  return (
    <Dialog title={`Rewind ${id}`} onClose={onClose}>
      <Form onSubmit={submit}>
        <SchemaFields schema={TARGET} value={target} onChange={setTarget} problems={problems} />
        {preview && (
          <Notice tone="neutral">
            This retracts {counted(preview.retracted, "match", "matches")}, and reads the blocks again.
          </Notice>
        )}
        {preview?.warnings.map(({ text }) => (
          <Notice key={text} tone="warning">
            {sentence(text)}
          </Notice>
        ))}
        {error && <Notice tone="bad">{error.message}</Notice>}
        <div className="row end">
          <Button onPress={onClose}>Cancel</Button>
          <Button type="submit" isPending={query.isFetching}>
            Preview
          </Button>
          {preview && (
            <Button
              variant="danger"
              isPending={rewind.isPending}
              onPress={() => rewind.mutate(variables, { onSuccess })}
            >
              Rewind
            </Button>
          )}
        </div>
      </Form>
    </Dialog>
  )
}

export const Rewind = ({ id }: { readonly id: string }) => {
  const [isAsking, setAsking] = useState(false)
  return (
    <WithScope scope="ADMIN">
      <Section
        title="Rewind"
        description="Retracts the matches after a block, for when they came from a wrong chain. If a sink only lacks matches, backfill their monitor instead."
        actions={<Button onPress={() => setAsking(true)}>Preview a rewind</Button>}
      >
        {isAsking && <RewindDialog id={id} onClose={() => setAsking(false)} />}
      </Section>
    </WithScope>
  )
}
