import { useMutation } from "@tanstack/react-query"
import { type ReactNode, useEffect, useState } from "react"
import { Dialog as AriaDialog, Heading, Modal, ModalOverlay } from "react-aria-components"
import { Button } from "./button.tsx"
import { Notice } from "./notice.tsx"

interface DialogProps {
  readonly title: string
  readonly role?: "alertdialog"
  readonly onClose: () => void
  readonly children: ReactNode
}

/** React Aria returns the focus to the button in the next frame. If that is gone with its row, the heading gets it. */
const keepFocus = (): void =>
  void requestAnimationFrame(() =>
    requestAnimationFrame(() => {
      if (document.activeElement === document.body)
        document.querySelector<HTMLElement>("main h1")?.focus({ preventScroll: true })
    }),
  )

/** It is open while it is rendered. */
export const Dialog = ({ title, role, onClose, children }: DialogProps) => {
  useEffect(() => keepFocus, [])
  return (
    <ModalOverlay className="overlay" isOpen isDismissable onOpenChange={onClose}>
      <Modal className="modal panel">
        <AriaDialog className="stack" role={role}>
          <Heading slot="title">{title}</Heading>
          {children}
        </AriaDialog>
      </Modal>
    </ModalOverlay>
  )
}

interface ConfirmProps {
  /** The text of the button, and of the one that confirms. */
  readonly label: string
  /** Tells the buttons of several rows apart. */
  readonly "aria-label"?: string
  readonly question: string
  /** That of the button that confirms. */
  readonly variant?: "danger" | "primary"
  /** The dialog stays open and shows the error if this rejects. */
  readonly onConfirm: () => Promise<unknown>
  /** What will happen. */
  readonly children: ReactNode
}

/** A button for a destructive step, which asks first. */
export const ConfirmButton = ({ label, question, variant = "danger", onConfirm, children, ...props }: ConfirmProps) => {
  const [isOpen, setOpen] = useState(false)
  const close = () => setOpen(false)
  const { mutate, isPending, error, reset } = useMutation({ mutationFn: onConfirm, onSuccess: close })
  return (
    <>
      <Button {...props} onPress={() => (reset(), setOpen(true))}>
        {label}
      </Button>
      {isOpen && (
        <Dialog title={question} role="alertdialog" onClose={close}>
          <div className="stack">{children}</div>
          {error && <Notice tone="bad">{error.message}</Notice>}
          <div className="row end">
            <Button autoFocus onPress={close}>
              Cancel
            </Button>
            <Button variant={variant} isPending={isPending} onPress={() => mutate()}>
              {label}
            </Button>
          </div>
        </Dialog>
      )}
    </>
  )
}
