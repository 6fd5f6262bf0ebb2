import { useState } from "react"
import { WithScope } from "../../shell/caller.tsx"
import { Button } from "../../ui/button.tsx"
import { Question } from "../../ui/dialog.tsx"
import { Notice } from "../../ui/notice.tsx"
import { counted } from "../../ui/values.tsx"
import { useIsBusy } from "./job-panel.tsx"
import { type Plan, startJob } from "./job.ts"

interface Discard {
  readonly plan: Plan
  readonly retractions: number
  /** Whether it includes payments that are set aside. */
  readonly hasPayments?: boolean
}

export const DISCARDING_A_PAYMENT =
  "A discarded payment is never credited, not even by a backfill or a rewind. It is retracted from any ledger of its monitor that already has it."

interface Props {
  /** Makes the discard. It is called when the question opens, so that the answer is about the number that was asked. */
  readonly discard: () => Discard
  readonly "aria-label"?: string
  readonly children: string
}

export const DiscardButton = ({ discard, ...props }: Props) => {
  const [asked, setAsked] = useState<Discard | null>(null)
  const close = () => setAsked(null)
  return (
    <WithScope scope="ADMIN">
      <Button {...props} isDisabled={useIsBusy()} onPress={() => setAsked(discard())} />
      {asked && (
        <Question
          title={`Discard ${counted(asked.plan.total, "dead letter")}?`}
          label="Discard"
          onConfirm={() => (close(), void startJob(asked.plan))}
          onClose={close}
        >
          <p>What you discard is never sent, and cannot be restored. Newer dead letters are kept.</p>
          {asked.hasPayments && (
            <Notice tone="warning" title="This includes payments that are set aside">
              {DISCARDING_A_PAYMENT}
            </Notice>
          )}
          {asked.retractions > 0 && (
            <Notice tone="warning" title={`This includes ${counted(asked.retractions, "retraction")}`}>
              The receiver may go on holding a match that is no longer true. Try to resend retractions first.
            </Notice>
          )}
        </Question>
      )}
    </WithScope>
  )
}
