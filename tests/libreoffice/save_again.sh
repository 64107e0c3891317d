#!/bin/sh
# Has LibreOffice Calc open the three tables of this folder, and save them again into a folder per locale.
# The marking page has saved marks.csv, the labelling page labels.csv, and Results.save found.csv.
set -e
cd "$(dirname "$0")"
profiles=$(mktemp -d)

# Arguments: the folder, the program's locale, the language of the import, and the saved separator in ASCII.
save() {
    for format in xlsx "csv:Text - txt - csv (StarCalc):$4,34,76,1,,0,false,true,true"; do
        LC_ALL=$2.UTF-8 soffice "-env:UserInstallation=file://$profiles/$2" --headless \
            --infilter="Text - txt - csv (StarCalc):44,34,76,1,,$3,false,true" \
            --convert-to "$format" --outdir "$1" ./*.csv
    done
}

save english en_US 1033 44
save german de_DE 1031 59
save decimal_commas de_DE 1033 59
rm -r "$profiles" decimal_commas/*.xlsx
