import { type ReactNode, useState } from "react"

interface Props {
  readonly title: string
  /** Opens it, as for a problem inside. It does not close by itself. */
  readonly isNeeded?: boolean
  readonly children: ReactNode
}

/** The fields that few people need. */
export const Fold = ({ title, isNeeded = false, children }: Props) => {
  const [isOpen, setOpen] = useState(false)
  return (
    <details className="schema-fold" open={isOpen || isNeeded} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{title}</summary>
      <div className="schema-fields">{children}</div>
    </details>
  )
}
