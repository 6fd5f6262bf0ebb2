/* The hold, with its steps and the one release that is due. */
import { useState } from "react"
import { graphql } from "../../api/graphql.ts"
import { type Hold, useHold } from "../../api/hold.ts"
import { useChange } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { ConfirmButton } from "../../ui/dialog.tsx"
import { WithCode } from "../../ui/faults.tsx"
import { Notice } from "../../ui/notice.tsx"
import { toast } from "../../ui/toast.tsx"
import { sentence } from "../../ui/values.tsx"

const RELEASE = graphql(`
  mutation ReleaseHold($reading: Boolean, $nothingLost: Boolean) {
    releaseHold(reading: $reading, nothingLost: $nothingLost) {
      released
      steps
      hold {
        cause
      }
    }
  }
`)

const releaseFor = ({ cause, payouts, networks }: Hold) => {
  if (cause === "NEW_DATABASE")
    return { label: "Release", options: {}, statement: "the ledger is new too, or that you will reconcile it" }
  if (cause !== "RESTORED" && cause !== "COMMITS_LOST") {
    const statement = "this database has all the data that it last had. An older copy would pay twice"
    return { label: "Release: nothing is lost", options: { nothingLost: true }, statement }
  }
  const repeated = "you have repeated every change since the backup, including the newer addresses"
  if (!payouts) return { label: "Release", options: {}, statement: repeated }
  if (networks.length > 0) return { label: "Let the networks read", options: { reading: true }, statement: repeated }
  return { label: "Release payouts", options: {}, statement: "your books agree with the chain and with your provider" }
}

const Steps = ({ steps }: { readonly steps: ReadonlyArray<string> }) => (
  <ol className="hold-steps">
    {steps.map((step) => (
      <li key={step}>
        <WithCode text={step} />
      </li>
    ))}
  </ol>
)

/** Shows the hold while it has its fault, and afterwards the steps that a release has left. */
export const HoldNotice = ({ hasFault }: { readonly hasFault: boolean }) => {
  const { data } = useHold({ enabled: hasFault })
  const change = useChange(RELEASE)
  const [stepsLeft, setStepsLeft] = useState<ReadonlyArray<string>>([])
  const hold = hasFault ? data?.hold : null
  if (hold == null) {
    return (
      stepsLeft.length > 0 && (
        <Notice tone="warning" title="Released. These steps are left">
          <Steps steps={stepsLeft} />
        </Notice>
      )
    )
  }
  const { label, options, statement } = releaseFor(hold)
  const release = async () => {
    const { releaseHold: result } = await change.mutateAsync(options)
    setStepsLeft(result.hold === null ? result.steps : [])
    toast(result.released ? "Released." : "Nothing was waiting for this release any more.")
  }
  const button = (
    <WithScope scope="ADMIN">
      <ConfirmButton label={label} question={`${label}?`} onConfirm={release}>
        <p>You state that {statement}.</p>
        <p>The server cannot check that. Your statement is kept in the audit log.</p>
      </ConfirmButton>
    </WithScope>
  )
  return (
    <Notice tone="bad" title="On hold" action={button}>
      <p>{sentence(hold.text)}</p>
      <Steps steps={hold.steps} />
    </Notice>
  )
}
