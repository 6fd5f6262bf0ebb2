/* The button that retires an action. Its dialog first shows what the server would cancel. */
import { useState } from "react"
import { counted } from "../../../../../core/base/format.ts"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi, useChange } from "../../api/queries.ts"
import { Button } from "../../ui/button.tsx"
import { Dialog } from "../../ui/dialog.tsx"
import { Loading } from "../../ui/loaded.tsx"
import { Notice } from "../../ui/notice.tsx"
import { toast } from "../../ui/toast.tsx"
import { sentence } from "../../ui/values.tsx"

const RETIRE = graphql(`
  mutation RetireAction($action: ID!, $dryRun: Boolean, $force: Boolean) {
    retireAction(action: $action, dryRun: $dryRun, force: $force) {
      cancelled
      unconfirmed
      spared
      warning
    }
  }
`)

type Report = ResultOf<typeof RETIRE>["retireAction"]

const deliveries = (count: number): string => counted(count, "delivery", "deliveries")

const Preview = ({ cancelled, unconfirmed, spared, warning }: Report) => (
  <>
    <p>
      It gets no more events, until a process starts with it again. This cancels {deliveries(cancelled)}, and drops{" "}
      {counted(unconfirmed, "unconfirmed match", "unconfirmed matches")}.
    </p>
    {spared > 0 && (
      <p>
        {counted(spared, "delivery has called a provider, and stays", "deliveries have called a provider, and stay")}.
        Check with the provider.
      </p>
    )}
    {warning !== null && (
      <Notice tone="bad" title="This can leave a false credit">
        {sentence(warning)}
      </Notice>
    )}
  </>
)

const RetireDialog = ({ action, onClose }: { readonly action: string; readonly onClose: () => void }) => {
  const preview = useApi(RETIRE, { action, dryRun: true }, { once: true })
  const retire = useChange(RETIRE)
  const report = preview.data?.retireAction
  const error = preview.error ?? retire.error
  // Only a warning that the dialog has shown is overridden.
  const force = report?.warning != null
  // The success removes this dialog with its button, so `onSuccess` of `mutate` would not run. `retire.error` shows a failure.
  const confirm = async () => {
    const done = await retire.mutateAsync({ action, force }).catch(() => undefined)
    if (done === undefined) return
    onClose()
    toast(`${action} is retired, with ${deliveries(done.retireAction.cancelled)} cancelled.`)
  }
  return (
    <Dialog title={`Retire the action ${action}?`} role="alertdialog" onClose={onClose}>
      {report === undefined ? error === null && <Loading /> : <Preview {...report} />}
      {error && <Notice tone="bad">{error.message}</Notice>}
      <div className="row end">
        <Button autoFocus onPress={onClose}>
          Cancel
        </Button>
        <Button variant="danger" isDisabled={report === undefined} isPending={retire.isPending} onPress={confirm}>
          {force ? "Retire anyway" : "Retire"}
        </Button>
      </div>
    </Dialog>
  )
}

export const RetireButton = ({ action }: { readonly action: string }) => {
  const [isOpen, setOpen] = useState(false)
  return (
    <>
      <Button aria-label={`Retire ${action}`} onPress={() => setOpen(true)}>
        Retire
      </Button>
      {isOpen && <RetireDialog action={action} onClose={() => setOpen(false)} />}
    </>
  )
}
