import { type ReactNode, useState } from "react"
import { graphql, type ResultOf, type VariablesOf } from "../../api/graphql.ts"
import { useChange } from "../../api/queries.ts"
import { useHasScope } from "../../shell/caller.tsx"
import { Button } from "../../ui/button.tsx"
import { Dialog } from "../../ui/dialog.tsx"
import { Form, TextField } from "../../ui/fields.tsx"
import { Notice } from "../../ui/notice.tsx"
import { toast } from "../../ui/toast.tsx"
import { counted, Time, visible } from "../../ui/values.tsx"

const ACKNOWLEDGE = graphql(`
  mutation Acknowledge(
    $match: ID
    $comment: String
    $network: ID
    $monitor: ID
    $severity: [Severity!]
    $search: String
    $since: DateTime
    $until: DateTime
    $includeRetracted: Boolean
    $upTo: String
  ) {
    acknowledge(
      match: $match
      comment: $comment
      network: $network
      monitor: $monitor
      severity: $severity
      search: $search
      since: $since
      until: $until
      includeRetracted: $includeRetracted
      upTo: $upTo
    )
  }
`)

export const MatchAcknowledgement = graphql(`
  fragment MatchAcknowledgement on Match {
    needsAcknowledgement
    acknowledgement {
      by
      at
      comment
    }
  }
`)

type Filter = Omit<VariablesOf<typeof ACKNOWLEDGE>, "match" | "comment" | "upTo">

interface Props {
  /** One match, or a filter with the cursor of what the page shows. */
  readonly target: { readonly match: string } | (Filter & { readonly upTo: string })
  readonly label?: string
  /** Tells the buttons of several rows apart. */
  readonly "aria-label"?: string
  readonly variant?: "primary"
  /** Says which matches are meant. */
  readonly children?: ReactNode
}

const AcknowledgeDialog = ({ target, children, onClose }: Props & { readonly onClose: () => void }) => {
  const [comment, setComment] = useState("")
  const { mutateAsync, isPending, error } = useChange(ACKNOWLEDGE)
  const send = async () => {
    const { acknowledge: count } = await mutateAsync({ ...target, comment })
    toast(
      count > 0
        ? `Acknowledged ${counted(count, "match", "matches")}.`
        : `Nothing was left to acknowledge${comment.trim() && ", so your comment was not added"}.`,
    )
    onClose()
  }
  return (
    // It stays open while it waits, so that it can show a failure.
    <Dialog
      title={"match" in target ? "Acknowledge this match" : "Acknowledge these matches"}
      onClose={() => isPending || onClose()}
    >
      <Form onSubmit={() => isPending || send().catch(() => {})}>
        {children && <p>{children}</p>}
        <p className="muted">
          This records your name and the time, and cannot be undone. It stops no messages, but closes a pager's incident
          that waits for it.
        </p>
        <TextField
          label="Comment"
          placeholder="Optional: what you found or did"
          maxLength={1000}
          value={comment}
          onChange={setComment}
        />
        {error && <Notice tone="bad">{error.message}</Notice>}
        <div className="row end">
          <Button isDisabled={isPending} onPress={onClose}>
            Cancel
          </Button>
          <Button type="submit" variant="primary" isPending={isPending}>
            Acknowledge
          </Button>
        </div>
      </Form>
    </Dialog>
  )
}

/**
 * A button that acknowledges matches after a dialog. Its target stays as it was when the dialog opened, so that a match
 * which arrives meanwhile is not acknowledged unseen.
 */
export const AcknowledgeButton = (props: Props) => {
  const [asked, setAsked] = useState<Props | null>(null)
  if (!useHasScope("OPERATE")) return null
  return (
    <>
      <Button variant={props.variant} aria-label={props["aria-label"]} onPress={() => setAsked(props)}>
        {props.label ?? "Acknowledge"}
      </Button>
      {asked && <AcknowledgeDialog {...asked} onClose={() => setAsked(null)} />}
    </>
  )
}

/**
 * A button that acknowledges all matches of a list, up to a cursor. That includes the retracted ones, which the list
 * shows too.
 */
export const AcknowledgeAll = ({ filter, upTo }: { readonly filter: Filter; readonly upTo: string }) => {
  const { network, monitor, severity, search, since, until } = filter
  return (
    <AcknowledgeButton
      label="Acknowledge all"
      target={{ network, monitor, severity, search, since, until, includeRetracted: true, upTo }}
    >
      This covers{" "}
      <strong>
        all {severity?.join(" and ").toLowerCase()} matches of{" "}
        {monitor ? `the monitor ${visible(monitor)}` : "every monitor"}
        {network && ` on ${visible(network)}`}
        {search && " that the search finds"}
        {(since ?? until) && " in the time range"}
      </strong>
      , also those on older pages. Newer ones stay unacknowledged.
    </AcknowledgeButton>
  )
}

/** Who acknowledged a match, if anybody has. */
export const Acknowledged = ({
  match: { acknowledgement },
}: {
  readonly match: ResultOf<typeof MatchAcknowledgement>
}) =>
  acknowledgement && (
    <Notice
      tone="neutral"
      title={
        <>
          Acknowledged by {visible(acknowledgement.by)}, <Time value={acknowledgement.at} />
        </>
      }
    >
      {acknowledgement.comment && visible(acknowledgement.comment)}
    </Notice>
  )
