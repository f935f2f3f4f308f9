<?xml version='1.0' encoding='UTF-8'?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:pain.001.001.09">
  <CstmrCdtTrfInitn>
    <GrpHdr>
      <MsgId>CT-5677b3ad7621c257c900</MsgId>
      <CreDtTm>2024-10-11T12:00:00</CreDtTm>
      <NbOfTxs>1</NbOfTxs>
      <CtrlSum>21.96</CtrlSum>
      <InitgPty>
        <Nm>Sonnfeld</Nm>
      </InitgPty>
    </GrpHdr>
    <PmtInf>
      <PmtInfId>CT-5677b3ad7621c257c900</PmtInfId>
      <PmtMtd>TRF</PmtMtd>
      <NbOfTxs>1</NbOfTxs>
      <CtrlSum>21.96</CtrlSum>
      <PmtTpInf>
        <SvcLvl>
          <Cd>SEPA</Cd>
        </SvcLvl>
      </PmtTpInf>
      <ReqdExctnDt>
        <Dt>2024-10-18</Dt>
      </ReqdExctnDt>
      <Dbtr>
        <Nm>Sonnfeld</Nm>
        <PstlAdr>
          <StrtNm>Hauptplatz 1</StrtNm>
          <PstCd>4020</PstCd>
          <TwnNm>Linz</TwnNm>
          <Ctry>AT</Ctry>
        </PstlAdr>
      </Dbtr>
      <DbtrAcct>
        <Id>
          <IBAN>AT026000000001349870</IBAN>
        </Id>
      </DbtrAcct>
      <DbtrAgt>
        <FinInstnId>
          <Othr>
            <Id>NOTPROVIDED</Id>
          </Othr>
        </FinInstnId>
      </DbtrAgt>
      <ChrgBr>SLEV</ChrgBr>
      <CdtTrfTxInf>
        <PmtId>
          <EndToEndId>RF7520240003</EndToEndId>
        </PmtId>
        <Amt>
          <InstdAmt Ccy="EUR">21.96</InstdAmt>
        </Amt>
        <Cdtr>
          <Nm>Ben Kern</Nm>
          <PstlAdr>
            <StrtNm>Weg 2</StrtNm>
            <PstCd>4020</PstCd>
            <TwnNm>Linz</TwnNm>
            <Ctry>AT</Ctry>
          </PstlAdr>
        </Cdtr>
        <CdtrAcct>
          <Id>
            <IBAN>AT483200000012345864</IBAN>
          </Id>
        </CdtrAcct>
        <RmtInf>
          <Ustrd>RF7520240003 2024-0003</Ustrd>
        </RmtInf>
      </CdtTrfTxInf>
    </PmtInf>
  </CstmrCdtTrfInitn>
</Document>
