import { useState } from "react"
import { useLocation } from "wouter"
import { graphql } from "../../api/graphql.ts"
import { useChange } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { Button, LinkButton } from "../../ui/button.tsx"
import { NEW, problemsOf, Refusal, SeedNotice } from "../../ui/editing.tsx"
import { Form, TextField } from "../../ui/fields.tsx"
import { errorAt, isAt, problemsUnder } from "../../ui/problems.ts"
import { Fold } from "../../ui/schema-form/fold.tsx"
import type { Plugin } from "../../ui/schema-form/plugins.ts"
import { SchemaFields } from "../../ui/schema-form/schema-fields.tsx"
import type { JsonObject } from "../../ui/schema-form/schema.ts"
import { trimmed } from "../../ui/schema-form/text.ts"
import { toast } from "../../ui/toast.tsx"
import { POLICIES, policiesSchema } from "./policies.ts"
import { ReleaseWarning } from "./unconfirmed.tsx"

const PUT = graphql(`
  mutation PutSink($input: SinkInput!) {
    putSink(input: $input) {
      id
    }
  }
`)

interface Props {
  readonly module: string
  /** The sink's plugin; undefined if it is not loaded. */
  readonly plugin: Plugin | undefined
  /** The stored sink; undefined for a new one. */
  readonly stored?: {
    readonly id: string
    readonly revision: string
    readonly seed: string | null
    readonly input: unknown
  }
  readonly onReload?: () => void
}

export const SinkForm = ({ module, plugin, stored, onReload }: Props) => {
  const [, navigate] = useLocation()
  const [id, setId] = useState(stored?.id ?? module)
  const start = (stored?.input ?? {}) as JsonObject
  const [config, setConfig] = useState((start["config"] ?? {}) as JsonObject)
  const [policies, setPolicies] = useState<JsonObject>(
    Object.fromEntries(Object.entries(start).filter(([key]) => POLICIES.includes(key))),
  )
  // The API's default would let a receiver that is down hold up the other sinks of its networks.
  const buffer = policies["buffer"] === "MEMORY" ? "MEMORY" : "DURABLE"
  const put = useChange(PUT)
  const save = () =>
    put.mutate(
      { input: { ...policies, buffer, id: trimmed(id), module, config, ifRevision: stored?.revision ?? NEW } },
      { onSuccess: ({ putSink }) => (toast(`${putSink.id} is saved.`), navigate(paths.sink(putSink.id))) },
    )
  const problems = problemsOf(put.error)
  const ofPolicies = problems.filter((problem) => POLICIES.some((key) => isAt(problem, key)))
  return (
    <Form onSubmit={save}>
      <SeedNotice seed={stored?.seed} />
      {stored === undefined && (
        <TextField
          label="Name"
          isRequired
          autoFocus
          description="Monitors and routes refer to it by this id. It cannot be changed later."
          error={errorAt(problems, "id")}
          value={id}
          onChange={setId}
        />
      )}
      <SchemaFields
        schema={plugin?.configSchema}
        rare={["api_url", "oauth2"]}
        value={config}
        onChange={setConfig}
        problems={problemsUnder(problems, "config")}
      />
      <Fold title="Buffer, retry, throttle, digest and confirmations" isNeeded={ofPolicies.length > 0}>
        <SchemaFields
          schema={policiesSchema}
          common={POLICIES}
          value={policies}
          onChange={setPolicies}
          problems={ofPolicies}
        />
      </Fold>
      {stored && <ReleaseWarning id={stored.id} before={start["confirmations"]} after={policies["confirmations"]} />}
      <Refusal error={put.error} fields={["id", "config", ...POLICIES]} onReload={onReload} />
      <div className="row">
        <Button type="submit" variant="primary" isPending={put.isPending}>
          Save
        </Button>
        <LinkButton href={stored === undefined ? paths.sinks() : paths.sink(stored.id)}>Cancel</LinkButton>
      </div>
    </Form>
  )
}
