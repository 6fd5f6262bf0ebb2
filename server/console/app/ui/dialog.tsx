import { useMutation } from "@tanstack/react-query"
import { type ReactNode, useState } from "react"
import { Dialog as AriaDialog, Heading, Modal, ModalOverlay } from "react-aria-components"
import { Button } from "./button.tsx"
import { Notice } from "./notice.tsx"
import { toast } from "./toast.tsx"

interface DialogProps {
  readonly title: string
  readonly role?: "alertdialog"
  readonly onClose: () => void
  readonly children: ReactNode
}

/** A modal dialog with a title. It is open while it is rendered. */
export const Dialog = ({ title, role, onClose, children }: DialogProps) => (
  <ModalOverlay className="overlay" isOpen isDismissable onOpenChange={onClose}>
    <Modal className="modal panel">
      <AriaDialog className="stack" role={role}>
        <Heading slot="title">{title}</Heading>
        {children}
      </AriaDialog>
    </Modal>
  </ModalOverlay>
)

interface QuestionProps extends Omit<DialogProps, "role"> {
  /** The text of the button that confirms. */
  readonly label: string
  /** The text of the button that declines. */
  readonly closeLabel?: string
  readonly variant?: "danger" | "primary"
  readonly isPending?: boolean
  readonly onConfirm: () => void
}

/** A dialog that asks before a step. */
export const Question = ({
  title,
  label,
  closeLabel = "Cancel",
  variant = "danger",
  isPending,
  onConfirm,
  onClose,
  children,
}: QuestionProps) => (
  <Dialog title={title} role="alertdialog" onClose={onClose}>
    {children}
    <div className="row end">
      <Button autoFocus onPress={onClose}>
        {closeLabel}
      </Button>
      <Button variant={variant} isPending={isPending} onPress={onConfirm}>
        {label}
      </Button>
    </div>
  </Dialog>
)

interface ConfirmProps {
  /** The text of the button, and of the one that confirms. */
  readonly label: string
  /** Tells the buttons of several rows apart. */
  readonly "aria-label"?: string
  readonly question: string
  readonly closeLabel?: string
  /** The look of the button that confirms. */
  readonly variant?: "danger" | "primary"
  /** Takes the step. The dialog stays open and shows the error if this rejects. */
  readonly onConfirm: () => Promise<unknown>
  /** What will happen. */
  readonly children: ReactNode
}

/** A button for a destructive step, which asks first. The question and its step stay as they were when it opened. */
export const ConfirmButton = (props: ConfirmProps) => {
  const [asked, setAsked] = useState<ConfirmProps | null>(null)
  const close = () => setAsked(null)
  const { mutate, isPending, error, reset } = useMutation({
    mutationFn: ({ onConfirm }: ConfirmProps) => onConfirm(),
    onSuccess: close,
    // The question may have been closed while the step ran.
    onError: ({ message }) => asked ?? toast(message, "bad"),
  })
  return (
    <>
      <Button aria-label={props["aria-label"]} onPress={() => (reset(), setAsked(props))}>
        {props.label}
      </Button>
      {asked && (
        <Question
          title={asked.question}
          label={asked.label}
          closeLabel={asked.closeLabel}
          variant={asked.variant}
          isPending={isPending}
          onConfirm={() => mutate(asked)}
          onClose={close}
        >
          <div className="stack">{asked.children}</div>
          {error && <Notice tone="bad">{error.message}</Notice>}
        </Question>
      )}
    </>
  )
}
