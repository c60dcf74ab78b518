// Errors whose remedy in the console differs from the one that the API suggests.
import { Problem } from './api';
import { inText } from './words';

export function messageOf(error: Error): string {
  if (!(error instanceof Problem)) return error.message;
  const { resource = '', parent = '', field } = error.metadata;
  switch (error.reason) {
    case 'SECRET_SHOWN_ONCE':
      return 'The key was created, but the response with its secret was lost. Invalidate it on API keys, and create another.';
    case 'LINK_NOT_FOUND':
      return `${inText(resource)} is no longer linked to ${inText(parent)} in this way. Cancel, review its current links, and try again.`;
    case 'INVALID_LINK':
      if (field !== 'holders_of' && field !== 'up_to') break;
      return `Enter a ${field === 'up_to' ? 'role' : 'pass'}, or clear its checkbox for a link without that limit.`;
    case 'LINK_LIMITED':
      return 'A link to the previous parent has limits or an expiry by now. Cancel, review the current links, and try again.';
    case 'RESOURCE_LINKED':
      return `There are links on or below ${inText(resource)}, so grants cannot be moved by path. Choose Move beside a linked parent instead, or unlink first.`;
  }
  return error.message;
}
