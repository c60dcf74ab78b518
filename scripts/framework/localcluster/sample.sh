# The sample data of make run.
set -e

remit permission create document.read --description "Read documents"
remit permission create document.write --description "Edit documents"
remit permission create document.delete --description "Delete documents"
remit permission create share --description "Share with others"
remit role create document_viewer --description "Can view documents" --permission document.read
remit role create document_editor --description "Can view and edit documents" \
	--permission document.read --permission document.write
remit role create document_admin --description "Has full access to documents" \
	--permission document.read --permission document.write --permission document.delete --permission share
remit grant alice --role document_admin --on /project/456
remit grant bob --role document_editor --on /project/456/documents
remit grant bob --permission share --on /project/456/documents/789
remit grant carol --role document_viewer --on /project/457/documents/1
remit grant service:search --permission document.read --on '/project/*/documents'

# A finance department, with something to find in a review.
remit permission create invoice.read --description "Read invoices"
remit permission create payroll.read --description "View salaries" --sensitive
remit permission create payroll.approve --description "Approve payroll runs" --sensitive
remit role create accountant --description "Can view invoices and payroll" --permission invoice.read --permission payroll.read
remit role create payroll_manager --description "Can approve payroll" --role accountant --permission payroll.approve
remit group create finance dora emil --description "Finance department"
remit group create engineering alice bob grace --description "Engineering department"
remit grant group:finance --role accountant --on /finance --for "Anna Berg" --reason "set up the finance department"
remit grant group:engineering --role document_viewer --on /project --for "Anna Berg"
remit grant dora --role payroll_manager --on /finance/payroll --for "Anna Berg" --reason "new head of payroll"
remit grant frank --role payroll_manager --on /finance/payroll --for "Carl Weiss" --reason "covers for Dora in August"
remit grant service:reports --permission payroll.read --on /finance/payroll/2026
remit grant heidi --role accountant --on /finance --for "Carl Weiss" --reason "audit of 2025"
remit revoke heidi --role accountant --on /finance --for "Anna Berg" --reason "the audit is over"
remit project create staging
for day in 01 02 03 04 05 06 07 08 09 10; do echo /finance/payroll/2026/$day; done |
	remit filter dora payroll.approve
remit check emil payroll.read --on /finance/payroll/2026
remit check emil payroll.approve --on /finance/payroll/2026 || true
remit check bob document.write --on /project/456/documents/789
