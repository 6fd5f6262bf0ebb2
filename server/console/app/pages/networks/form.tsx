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
import { SchemaFields } from "../../ui/schema-form/schema-fields.tsx"
import type { JsonObject } from "../../ui/schema-form/schema.ts"
import { trimmed } from "../../ui/schema-form/text.ts"
import { toast } from "../../ui/toast.tsx"
import type { NetworkDefinition } from "./definition.ts"

const PUT = graphql(`
  mutation PutNetwork($input: NetworkInput!) {
    putNetwork(input: $input) {
      id
    }
  }
`)

/** The keys of `NetworkInput` beside the plugin's config. */
const GENERAL = {
  type: "object",
  properties: {
    names: {
      type: "object",
      propertyNames: { title: "Address" },
      additionalProperties: { type: "string" },
      description: "What messages call addresses, such as Treasury.",
    },
    explorer: {
      type: "string",
      description: "The URL of the explorer that messages link to. Well-known chains have a default.",
    },
    journalDepth: {
      type: "integer",
      maximum: 2 ** 31 - 1,
      description: "For how many blocks a reorg is followed. By default, the server's setting.",
    },
  },
}

const GENERAL_KEYS = Object.keys(GENERAL.properties)

interface Props {
  readonly schema: unknown
  /** A new network has no revision. */
  readonly start: Pick<NetworkDefinition, "id" | "module" | "config"> & Partial<NetworkDefinition>
  /** Whether the config was made from a node, and so needs no look. */
  readonly isRecognised?: boolean
  readonly onReload?: () => void
}

export const NetworkForm = ({ schema, start, isRecognised, onReload }: Props) => {
  const { module, revision = NEW, names, explorer, journalDepth } = start
  const [, navigate] = useLocation()
  const [id, setId] = useState(start.id)
  const [config, setConfig] = useState(start.config as JsonObject)
  const [general, setGeneral] = useState<JsonObject>({ names, explorer, journalDepth })
  const put = useChange(PUT)
  const save = () =>
    put.mutate(
      { input: { ...general, id: trimmed(id), module, config, ifRevision: revision } },
      { onSuccess: ({ putNetwork }) => (toast(`${putNetwork.id} is saved.`), navigate(paths.network(putNetwork.id))) },
    )
  const problems = problemsOf(put.error)
  const ofGeneral = problems.filter((problem) => GENERAL_KEYS.some((key) => isAt(problem, key)))
  const ofConfig = problemsUnder(problems, "config")
  const configFields = (
    <SchemaFields
      schema={schema}
      common={"url" in (start.config as JsonObject) ? [] : ["urls"]}
      value={config}
      onChange={setConfig}
      problems={ofConfig}
    />
  )
  return (
    <Form onSubmit={save}>
      <SeedNotice seed={start.seed} />
      {revision === NEW && (
        <TextField
          label="Name"
          isRequired
          autoFocus
          description="Monitors refer to it by this id. It cannot be changed later."
          error={errorAt(problems, "id")}
          value={id}
          onChange={setId}
        />
      )}
      {isRecognised ? (
        <Fold title="Node and confirmations" isNeeded={ofConfig.length > 0}>
          {configFields}
        </Fold>
      ) : (
        configFields
      )}
      <Fold title="Names, explorer and journal" isNeeded={ofGeneral.length > 0}>
        <SchemaFields schema={GENERAL} value={general} onChange={setGeneral} problems={ofGeneral} />
      </Fold>
      <Refusal error={put.error} fields={["id", "config", ...GENERAL_KEYS]} onReload={onReload} />
      <div className="row">
        <Button type="submit" variant="primary" isPending={put.isPending}>
          Save
        </Button>
        <LinkButton href={revision === NEW ? paths.networks() : paths.network(start.id)}>Cancel</LinkButton>
      </div>
    </Form>
  )
}
