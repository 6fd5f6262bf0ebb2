import { graphql } from "../../api/graphql.ts"
import { useChange } from "../../api/queries.ts"
import { request } from "../../api/request.ts"
import { WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { LinkButton } from "../../ui/button.tsx"
import { ConfirmButton } from "../../ui/dialog.tsx"
import { SeedNotice } from "../../ui/editing.tsx"
import { DeleteButton } from "../../ui/resource-actions.tsx"
import { toast } from "../../ui/toast.tsx"
import type { OfMonitor } from "./monitor.ts"

const SWITCH = graphql(`
  mutation SwitchMonitor($input: MonitorUpdateInput!) {
    updateMonitor(input: $input) {
      id
    }
  }
`)

const DELETE = graphql(`
  mutation DeleteMonitor($id: ID!, $discard: Boolean) {
    deleteMonitor(id: $id, discard: $discard)
  }
`)

const Switch = ({ monitor: { id, enabled, revision, seed } }: OfMonitor) => {
  const update = useChange(SWITCH)
  const label = enabled ? "Disable" : "Enable"
  const change = async () => {
    await update.mutateAsync({ input: { id, enabled: !enabled, ifRevision: revision } })
    toast(`${id} is ${label.toLowerCase()}d.`)
  }
  return (
    <ConfirmButton
      label={label}
      question={`${label} ${id}?`}
      variant={enabled ? "danger" : "primary"}
      onConfirm={change}
    >
      <p>
        {enabled
          ? "It misses all events until it is enabled again, and its open alerts are resolved. To stop only its messages, silence it."
          : "It sees events from now on, but not those that it has missed."}
      </p>
      <SeedNotice seed={seed} />
    </ConfirmButton>
  )
}

export const Controls = ({ monitor }: OfMonitor) => (
  <WithScope scope="OPERATE">
    <LinkButton href={paths.newSilence({ monitor: monitor.id })}>Silence</LinkButton>
    <WithScope scope="ADMIN">
      {monitor.watch === null && <Switch monitor={monitor} />}
      <LinkButton href={paths.duplicateMonitor(monitor.id)}>Duplicate</LinkButton>
      {monitor.watch === null && (
        <>
          <DeleteButton
            name={monitor.id}
            seed={monitor.seed}
            next={paths.monitors()}
            onDelete={(discard) => request(DELETE, { id: monitor.id, discard })}
          >
            It stops watching, and its open alerts are resolved. This cannot be undone.
          </DeleteButton>
          <LinkButton variant="primary" href={paths.editMonitor(monitor.id)}>
            Edit
          </LinkButton>
        </>
      )}
    </WithScope>
  </WithScope>
)
