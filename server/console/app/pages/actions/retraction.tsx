import { Badge } from "../../ui/badge.tsx"

interface Event {
  readonly kind: string | null
  readonly match: { readonly retracted: boolean } | null
}

/** Whether an event is a retraction, or a match that has been retracted since. */
export const isRetracted = ({ kind, match }: Event): boolean => kind === "RETRACTED" || match?.retracted === true

/** Says why an event's sentence, which follows it, is struck out. */
export const RetractionBadge = ({ event }: { readonly event: Event }) =>
  isRetracted(event) && (
    <>
      <Badge tone="neutral">{event.kind === "RETRACTED" ? "Retraction" : "Retracted"}</Badge>{" "}
    </>
  )
